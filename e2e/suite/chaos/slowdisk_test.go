package chaos

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestSlowDisk slows the disk of a member down to half a second per log entry. The
// member lags but is not dead.
func TestSlowDisk(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"2.3", "3.5", etcds.Newest()} {
		t.Run(version, func(t *testing.T) {
			s, n := scenario.NewWithNetwork(t, 3)
			scenario.NeedDisks(t)
			if err := cluster.CanSlowDisk(); err != nil {
				t.Skipf("NOT TESTED: a slow disk needs cgroups of version 1: %v", err)
			}

			hosts := s.Lab.Hosts(3, version)
			slow := hosts[2]
			n.Disk(slow)
			s.Lab.Found(hosts...)
			load := s.StartLoad(hosts[:2])
			s.WantSameMembers(hosts[0], func() {
				n.SlowDisk(slow, 20)
				defer n.SlowDisk(slow, 0)
				for range 3 {
					refusedNow(s, hosts[:2])
				}
			})

			s.Lab.WaitHealthy(3, hosts...)
			load.Verify(hosts...)
			slow.Kill()
			n.EndDisk(slow)
		})
	}
}
