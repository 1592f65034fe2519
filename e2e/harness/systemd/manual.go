package systemd

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
)

// FollowManual runs the commands of the code block that follows these words in a Markdown file, and returns
// their output. Each command must succeed. pairs are old and new texts to replace in the commands, and
// 10.0.0.1 is replaced by the machine's address.
func (f *Fleet) FollowManual(m *machine.Machine, file, words string, pairs ...string) string {
	f.Helper()
	b := page.After(f, file, words)
	if len(b.Commands) == 0 {
		f.Fatalf("%s has no commands", b.Place)
	}
	script := "{ " + strings.Join(b.Commands, "\n} && { ") + "\n}" // sh -e ignores a failure before &&
	script = strings.NewReplacer(append(pairs, "10.0.0.1", m.Addr)...).Replace(script)
	out := m.Run("bash", "-o", "pipefail", "-c", "unset TMPDIR; cd /root && "+script)
	f.Logf("%s on %s:\n%s", b.Place, m.Name, out)
	return out
}

// WantContains checks that text contains part.
func (f *Fleet) WantContains(text, part string) {
	f.Helper()
	if !strings.Contains(text, part) {
		f.Errorf("%q is not in\n%s", part, text)
	}
}

// ReadmeFleet is a Fleet with Debian's etcd, on which the tests only run commands from the README and the
// manual.
type ReadmeFleet struct {
	*Fleet
	Secret, Setup string
	ByName        bool                       // --hosts has names
	AppTLS        atomic.Pointer[tls.Config] // used for the next connection of startClient in suite/systemd/readme
}

// WantVoters waits until exactly these hosts are healthy voters, and none of them still has a
// BootstrapPermit.
func (s *ReadmeFleet) WantVoters(hosts ...*machine.Machine) {
	s.Helper()
	hosts[0].WaitFor("a healthy cluster", "etcd.service", func() error {
		out, _ := hosts[0].Try("sh", "-c", "elastic-etcd status -o json 2>/dev/null") // exits with 3 for a cluster of two
		var status struct{ Members []listedMember }
		if err := json.Unmarshal([]byte(out), &status); err != nil {
			return fmt.Errorf("%w in %q", err, out)
		}

		for _, m := range hosts {
			if !slices.ContainsFunc(status.Members, func(member listedMember) bool { return member.isHealthyVoterOn(m) }) {
				return errors.New(m.Addr + " is not a healthy voter:\n" + out)
			}
		}
		if len(status.Members) != len(hosts) {
			return errors.New("there are other members:\n" + out)
		}
		return nil
	})

	for _, m := range hosts {
		WaitPermitRemoved(m)
	}
}

// listedMember is a member in the JSON of status.
type listedMember struct {
	Role, Reached string
	Following     bool
	Alarms        []string
	PeerURLs      []string `json:"peer_urls"`
}

func (l listedMember) isHealthyVoterOn(m *machine.Machine) bool {
	isOnHost := func(url string) bool {
		return strings.HasSuffix(url, "//"+m.Addr+":2380") || strings.HasSuffix(url, "//"+m.Name+":2380")
	}
	isHealthy := l.Reached != "" && l.Following && len(l.Alarms) == 0
	return l.Role != "learner" && isHealthy && slices.ContainsFunc(l.PeerURLs, isOnHost)
}
