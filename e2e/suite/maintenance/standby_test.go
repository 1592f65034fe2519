package maintenance

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestStandbyUpgraded upgrades the etcd package of a spare host while it waits. The version check must use the version
// that is installed at the time of the join.
func TestStandbyUpgraded(t *testing.T) {
	slots.Parallel(t)
	t.Run("too far", func(t *testing.T) {
		s, hosts, run := standby(t, "3.4", "3.5", "3.6")
		s.WantSameMembers(hosts[0], func() {
			hosts[2].Kill()
			s.Want(run.Wait(), 78, "version-skew")
		})
		s.WantQuorum(hosts[:2]...)
	})

	t.Run("to the next minor", func(t *testing.T) {
		s, hosts, run := standby(t, "3.5", "3.5", "3.6")
		hosts[2].Kill()
		if r := run.Wait(); r.Code != 0 {
			t.Fatalf("the host did not join: %s", r)
		}
		s.WantQuorum(hosts[:2]...)
	})
}

// standby starts a standby host for a full cluster, and then replaces its etcd with
// another version.
func standby(t *testing.T, members, first, then string) (*scenario.Scenario, []*cluster.Host, *cluster.Running) {
	t.Helper()
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, members)
	s.Bootstrap(hosts...)
	spare := s.Lab.Host(first)
	file := filepath.Join(s.Lab.Dir(), "etcd")
	install(t, file, first)
	run := s.Command("apply", spare, "--root="+t.TempDir(), "--standby", "-etcd-version=", "-etcd-binary="+file)
	s.Lab.WaitFor("the host to stand by", scenario.Logged(run, "reason=full "))
	install(t, file, then)
	return s, hosts, run
}

// install replaces the etcd binary.
func install(t *testing.T, file, version string) {
	t.Helper()
	binary, err := etcds.Binary(version)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(binary, file+".new"); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(file+".new", file); err != nil {
		t.Fatal(err)
	}
}
