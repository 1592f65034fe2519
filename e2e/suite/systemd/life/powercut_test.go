package life

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdLivesWithPowerCuts cuts a host's power right after each command of elastic-etcd that succeeds there, and
// that of all members after each step. The cuts lose what was not synced: /etc and /var of each host are two ext4 file
// systems on loop devices, which a cut shuts down without committing their journals. The power cuts of the other lives
// only kill processes, and lose nothing.
func TestSystemdLivesWithPowerCuts(t *testing.T) {
	slots.Parallel(t)
	for kind, story := range map[string][]string{
		"setup": {"rotate", "grow", "shrink"},
		"flags": {"recover", "detach"},
	} {
		t.Run(kind, func(t *testing.T) {
			k := findKind(kind)
			k.cutsPower = true
			k.hasPatroni = false // it would demote its primary at each cut
			k.live(t, 1, story...)
		})
	}
}

// completes is like types, and is followed by a power cut if the kind has those.
func (l *life) completes(h *host, commands string) (out string) {
	l.Helper()
	l.withPowerCut([]*host{h}, commands, func() { out = l.types(h, commands) })
	return out
}

// completesOnAll is like completes, on several hosts at once.
func (l *life) completesOnAll(hosts []*host, commands string) {
	l.Helper()
	l.withPowerCut(hosts, commands, func() { l.typesOnAll(hosts, commands) })
}

// completesBlock is like completes, for the commands that manual returns.
func (l *life) completesBlock(h *host, file, words string, pairs ...string) string {
	l.Helper()
	return l.completes(h, l.manual(file, words, pairs...))
}

// withPowerCut calls run, and then cuts the power. It first syncs what the operator has done with other programs,
// because elastic-etcd promises nothing about that.
func (l *life) withPowerCut(hosts []*host, commands string, run func()) {
	l.Helper()
	if !l.kind.cutsPower || !strings.Contains(commands, "elastic-etcd ") {
		run()
		return
	}

	for _, h := range hosts {
		h.Run("sync", "--file-system", "/etc", "/var")
	}
	run()
	l.cutAndCompare(hosts)
}

// listSetup prints the configuration, the secret, the units and their links. The directories may be missing.
const listSetup = `cd /etc; find elastic-etcd systemd -type f -exec cksum {} + -o -printf '%p %l\n' 2>/dev/null | sort`

// cutAndCompare cuts the power of hosts, and checks that they come back with the same setup.
func (l *life) cutAndCompare(hosts []*host) {
	l.Helper()
	before := map[*host]string{}
	var serving []*host
	for _, h := range hosts {
		before[h] = h.Shell(listSetup)
		if systemd.EtcdProperty(h.Machine, "ActiveState") == "active" {
			serving = append(serving, h)
		}
		h.PowerOff()
	}

	for _, h := range hosts {
		h.Boot()
		if changed := changedLines(before[h], h.Shell(listSetup)); len(changed) > 0 {
			l.Fatalf("the power cut has changed /etc of %s:\n%s", h.Name, strings.Join(changed, "\n"))
		}
	}

	for _, h := range serving {
		l.awaitEtcd(h)
	}
}

// changedLines returns the lines that only one of two texts has, marked as by diff.
func changedLines(before, after string) (changed []string) {
	was, is := strings.Split(before, "\n"), strings.Split(after, "\n")
	for _, line := range was {
		if !slices.Contains(is, line) {
			changed = append(changed, "-"+line)
		}
	}
	for _, line := range is {
		if !slices.Contains(was, line) {
			changed = append(changed, "+"+line)
		}
	}
	return changed
}
