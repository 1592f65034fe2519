package hostile

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestNoProof uses client ports that serve only gRPC, so the leader's view of the followers' progress is unknown. A
// follower that is partitioned from the others still answers this host. It must not count as healthy, because adding or
// removing a member could then cost the quorum.
func TestNoProof(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s, n := scenario.NewWithNetwork(t, 3)
			hosts := s.Lab.Hosts(3, version)
			for _, h := range hosts {
				h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(hosts...), "--initial-cluster-state=new",
					"--listen-client-http-urls=http://"+h.Addr+":2378")...)
			}

			s.Lab.WaitHealthy(3, hosts...)
			leader := s.Lab.WaitLeader(hosts...)
			followers := scenario.Without(hosts, leader)
			scenario.SetLinks(n, followers[0], hosts, netns.Cut)
			s.WantSameMembers(leader, func() { refusedWithoutProof(s, hosts, followers[1]) })
			s.WantQuorum(leader, followers[1])
			scenario.SetLinks(n, followers[0], hosts, netns.Link{})
			s.Lab.WaitHealthy(3, hosts...)
			fresh := s.Lab.Host(version)
			s.WantSameMembers(leader, func() { // another server could answer at the address of a dead member
				s.WantWait(s.Start(fresh, scenario.EndpointsFlag(hosts), "-cluster-size=5", "-learner=never"), "quorum-at-risk")
			})

			s.Boot("join-listed", fresh, withHTTP(hosts), "-cluster-size=5", "-learner=never")
			s.Lab.WaitHealthy(4, append(hosts, fresh)...)
			s.WantExit(s.Leave(followers[1], withHTTP(hosts)), 0, "leave-done")
		})
	}
}

// withHTTP returns the endpoints including those that serve the progress.
func withHTTP(hosts []*cluster.Host) string {
	endpoints := scenario.EndpointsFlag(hosts)
	for _, h := range hosts {
		endpoints += ",http://" + h.Addr + ":2378"
	}
	return endpoints
}

func refusedWithoutProof(s *scenario.Scenario, hosts []*cluster.Host, leaver *cluster.Host) {
	s.Helper()
	fresh := s.Lab.Host(leaver.Version)
	join := s.Start(fresh, scenario.EndpointsFlag(hosts), "-cluster-size=5", "-learner=never")
	s.WantWait(s.Command("leave", leaver, scenario.EndpointsFlag(hosts)), "quorum-at-risk")
	s.WantWait(join, "quorum-at-risk")
}
