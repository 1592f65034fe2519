package tutorial

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
)

// reader goes through the code blocks of the page in their order, so that no block can stay untested.
type reader struct {
	*systemd.Fleet
	unread []page.Block
	hosts  map[string]*machine.Machine // by address
}

func newReader(t *testing.T) *reader {
	scenario.NeedPatroni(t)
	need.Programs(t, "the tutorial", "etcdctl", "losetup", "mkfs.ext4")
	slots.Parallel(t)
	r := &reader{
		Fleet:  &systemd.Fleet{T: t, Site: machine.New(t, "/"), Elastic: cluster.New(t).Binary()},
		unread: page.Blocks(t, "docs/tutorial.md"),
		hosts:  map[string]*machine.Machine{},
	}
	r.needLoopDevices()
	r.Subnet = "10.0.0."
	return r
}

// next returns the next block, which must contain some words.
func (r *reader) next(words string) page.Block {
	r.Helper()
	if len(r.unread) == 0 {
		r.Fatalf("the page has no further block, want one with %q", words)
	}
	b := r.unread[0]
	if !strings.Contains(b.Text, words) {
		r.Fatalf("the next block is %s, want one with %q", b.Place, words)
	}
	r.unread = r.unread[1:]
	return b
}

// follow runs the commands of a block on all these hosts at once. The page shows the outputs of the first host.
func (r *reader) follow(b page.Block, hosts ...*machine.Machine) {
	r.Helper()
	for _, shown := range b.Runs() {
		switch {
		case strings.HasPrefix(shown.Command, "apt "), strings.Contains(shown.Command, "/pgdg/"):
			r.Logf("%s: not run, because the hosts reach no repository: %s", b.Place, shown.Command)
		case strings.HasPrefix(shown.Command, "scp "):
			r.scp(hosts[0], shown.Command)
		default:
			r.check(b.Place, shown, r.runOnAll(shown.Command, hosts)[0])
		}
	}
}

// runOnAll returns the output of a command on each host. The command must succeed.
func (r *reader) runOnAll(command string, hosts []*machine.Machine) []string {
	r.Helper()
	outputs := make([]string, len(hosts))
	var typing sync.WaitGroup
	for i, m := range hosts {
		typing.Go(func() { outputs[i] = r.run(m, command) })
	}
	typing.Wait()

	for i, output := range outputs {
		if exitStatus.MatchString(output) {
			r.Fatalf("%s fails on %s, want success:\n%s", command, hosts[i].Addr, output)
		}
	}
	return outputs
}

// exitStatus is the line that transcript adds to the output of a failed command.
var exitStatus = regexp.MustCompile(`\n\[exit status -?\d+\]$`)

// run types a command at a terminal. Each command gets a new shell, so a file carries over the variables of the page.
func (r *reader) run(m *machine.Machine, command string) string {
	const keepVariables = "trap 'declare -p NAME ADDRESS >/run/variables 2>&-' EXIT; . /run/variables 2>&-\n"
	run, _ := transcript.Narrow.Capture(r.T, m, keepVariables+command)
	return run.Output
}

// await repeats the only command of a block until it prints what the page shows, and exits with this status. The
// command must change nothing.
func (r *reader) await(b page.Block, m *machine.Machine, status int) {
	r.Helper()
	runs := b.Runs()
	if len(runs) != 1 {
		r.Fatalf("%s has %d commands, want one", b.Place, len(runs))
	}
	shown := runs[0]
	if status != 0 {
		shown.Output += fmt.Sprintf("\n[exit status %d]", status)
	}
	m.WaitFor("the output of "+b.Place, "etcd.service", func() error {
		return compare(b.Place, shown, r.run(m, shown.Command))
	})
}

func (r *reader) check(place string, shown page.Run, got string) {
	r.Helper()
	if err := compare(place, shown, got); err != nil {
		r.Error(err)
	}
}

// varying matches what differs from run to run, beyond what transcript.IsSame ignores.
var varying = regexp.MustCompile(strings.Join([]string{
	`\b(leader|voter)  +`,       // which member wins an election
	`[Pp]atroni \(?4\.\d+\.\d+`, // the release in Debian unstable
	`\(\d{19}\)`,                // PostgreSQL's system identifier
	`\b0/[0-9A-F]+ \| +\d+ `,    // a position in the WAL, and the lag
}, "|"))

// address is masked by transcript.IsSame, but here it must be that of the page.
var address = regexp.MustCompile(`\b10\.0\.0\.\d+`)

func compare(place string, shown page.Run, got string) error {
	mask := func(output string) string { return varying.ReplaceAllString(strings.TrimSpace(output), "<varies> ") }
	hasSameHosts := slices.Equal(address.FindAllString(shown.Output, -1), address.FindAllString(got, -1))
	if !hasSameHosts || !transcript.IsSame(mask(shown.Output), mask(got)) {
		return fmt.Errorf("%s shows\n%s\n\nbut the output is\n%s", place, shown, got)
	}
	return nil
}
