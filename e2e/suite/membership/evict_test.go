package membership

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestEvict removes a dead member from a cluster, from a host that is not a member. A running member is not removed.
func TestEvict(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			others, victim := hosts[:2], hosts[2]
			evict := func(args ...string) cluster.Result {
				return s.Lab.Elastic(slices.Concat([]string{"evict", scenario.EndpointsFlag(others), "-dead-after=3s", "-timeout=90s"}, args)...)
			}

			s.WantSameMembers(others[0], func() { s.WantExit(evict(victim.Name), 78, "evict-alive") })
			victim.Kill()
			s.Lab.WaitLeader(others...)
			s.WantSameMembers(others[0], func() {
				if r := evict("--dry-run", victim.Name); r.Code != 0 || !strings.Contains(r.Stdout, " evict-dead ") {
					t.Fatalf("a dry run: %s", r)
				}
			})

			s.WantExit(evict("--dead"), 0, "evict-done")
			s.Lab.WaitHealthy(2, others...)
		})
	}
}
