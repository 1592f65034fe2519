//go:build long

package firstaid

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/interrupt"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// job is a command that moves the data of the first host aside.
type job struct {
	name    string
	members int
	// prepare brings about the trouble, and returns the arguments of the command.
	prepare func(s *site) []string
}

var jobs = []job{
	{"restore", 1, func(s *site) []string {
		s.saveSnapshot(s.members[0])
		stop(s.members[0])
		return []string{"restore", "--yes", "/root/saved.db"}
	}},
	{"repair", 3, func(*site) []string { return []string{"repair", "--yes"} }},
	{"recover", 2, func(s *site) []string {
		lost := s.members[1]
		s.wipe(lost)
		s.members = s.members[:1]
		return []string{"recover", "--yes", "--lost=" + lost.Name}
	}},
}

// TestInterruptedJobs interrupts each command at each of its writes, and cuts the power. After the boot, etcd has the
// keys, or stays down with a reason. The same command then finishes the job.
func TestInterruptedJobs(t *testing.T) {
	slots.Parallel(t)
	for _, j := range jobs {
		for _, host := range []string{"unadopted", "adopted"} {
			t.Run(j.name+"/"+host, func(t *testing.T) {
				s := newSiteOn(t, quick, (*machine.Site).UseDisks)
				self, err := os.Executable()
				s.must(err)
				s.all[0].Copy(self, "/usr/local/bin/"+interrupt.Name)
				for _, mode := range []interrupt.Mode{interrupt.Kill, interrupt.Fail} {
					writes := 0
					for j.interruptAt(s, host == "adopted", mode, writes+1) {
						writes++
					}
					if writes < 2 {
						t.Errorf("%s: the command has %d writes, want at least its record and its change", mode, writes)
					}
				}
			})
		}
	}
}

// quick has no package, so the host also gets the link to the generator.
var quick = func() installation {
	in := flags
	in.smallQuota[1] = "--heartbeat-interval=50 --election-timeout=500 " + in.smallQuota[1]
	return in
}()

// interruptAt reports whether the command has as many writes.
func (j job) interruptAt(s *site, isAdopted bool, mode interrupt.Mode, n int) bool {
	s.reset(j.members)
	m := s.members[0]
	m.Copy(s.lab.Binary(), s.installed)
	if isAdopted {
		systemd.RetryScript(m, "elastic-etcd adopt --yes --unit=etcd.service --dead-after=1s")
	}

	command := slices.Concat([]string{s.installed}, j.prepare(s), []string{"--unit=etcd.service", "--dead-after=1s"})
	m.Run("sync")
	out, _ := m.Try("sh", "-c", strings.Join(interrupt.Command(mode, n, command...), " ")+" 2>&1; echo exit $?")
	_, write, isInterrupted := strings.Cut(out, interrupt.Announcement)
	write, _, _ = strings.Cut(write, "\n")
	s.Logf("%s at write %d %s:\n%s", mode, n, write, out)

	hasSucceeded := strings.HasSuffix(strings.TrimSpace(out), "exit 0")
	if !isInterrupted && !hasSucceeded {
		s.Fatal("the command has failed without an interruption")
	}

	m.Reboot()
	j.wantKeysOrReason(s, m)
	isStillBlocked := strings.Contains(out, "is still blocked") // the data is in place, but the last write has failed
	if !hasSucceeded || isStillBlocked {
		if j.name == "restore" { // an etcd that has only just started may ignore SIGTERM
			m.Shell("systemctl kill -s KILL etcd.service; systemctl stop etcd.service")
		}
		s.Log(m.Shell(strings.Join(command, " ") + " 2>&1"))
	}

	m.Run("systemctl", "start", "etcd.service")
	s.wantOneCluster()
	s.wantKeys(m, nil)
	m.Shell("! systemctl cat etcd.service | grep AssertPathExists")
	return isInterrupted
}

// wantKeysOrReason waits until etcd answers, or has a reason not to.
func (j job) wantKeysOrReason(s *site, m *machine.Machine) {
	hasKeys := func(ctx context.Context, c *clientv3.Client) error {
		got, err := c.Get(ctx, "/", clientv3.WithPrefix(), clientv3.WithSerializable(), clientv3.WithCountOnly())
		isAlone := len(s.members) == 1 // a new member of a larger cluster answers before it has caught up
		if err == nil && got.Count == 0 && isAlone {
			s.Fatal("etcd serves an empty cluster")
		}
		return err
	}

	m.WaitFor("etcd, or a reason why it stays down", "etcd.service", func() error {
		isBlocked := systemd.EtcdProperty(m, "AssertTimestampMonotonic") != "0" && systemd.EtcdProperty(m, "AssertResult") == "no"
		hasPID := systemd.EtcdProperty(m, "MainPID") != "0"
		isWaiting := !hasPID && systemd.EtcdProperty(m, "StatusText") != ""
		lacksQuorum := hasPID && j.name == "recover" // the keys are checked once the command has been repeated
		if isBlocked || isWaiting || lacksQuorum {
			return nil
		}
		if err := s.try(s.Context(), m, hasKeys); err != nil {
			return fmt.Errorf("etcd does not answer: %w", err)
		}
		return nil
	})
}
