package e2e

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/netns"
)

// TestNoProof uses client ports that serve only gRPC, so the leader's view of the
// progress is unknown. A follower that is cut off from the others still answers this
// host. It must not count as healthy, or an add or leave could lose the quorum.
func TestNoProof(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s, n := newNetSite(t, 3)
			hosts := s.lab.Hosts(3, version)
			for _, h := range hosts {
				h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(hosts...), "--initial-cluster-state=new",
					"--listen-client-http-urls=http://"+h.Addr+":2378")...)
			}
			s.lab.WaitHealthy(3, hosts...)
			leader := s.lab.WaitLeader(hosts...)
			followers := without(hosts, leader)
			part(n, followers[0], hosts, netns.Cut)
			s.unchanged(leader, func() { s.refusedWithoutProof(hosts, followers[1]) })
			s.wantQuorum(leader, followers[1])
			part(n, followers[0], hosts, netns.Link{})
			s.lab.WaitHealthy(3, hosts...)
			fresh := s.lab.Host(version)
			s.unchanged(leader, func() { // another server could answer at the address of a dead member
				s.wantWait(s.start(fresh, at(hosts), "-cluster-size=5", "-learner=never"), "quorum-at-risk")
			})
			s.boot("join-listed", fresh, withHTTP(hosts), "-cluster-size=5", "-learner=never")
			s.lab.WaitHealthy(4, append(hosts, fresh)...)
			s.wantEnd(s.leave(followers[1], withHTTP(hosts)), 0, "leave-done")
		})
	}
}

// withHTTP returns the endpoints including those that serve the progress.
func withHTTP(hosts []*cluster.Host) string {
	endpoints := at(hosts)
	for _, h := range hosts {
		endpoints += ",http://" + h.Addr + ":2378"
	}
	return endpoints
}

// part sets the links of a host to the other members.
func part(n *cluster.Net, h *cluster.Host, hosts []*cluster.Host, how netns.Link) {
	for _, other := range without(hosts, h) {
		n.Both(n.Port(h), n.Port(other), how)
	}
}

func (s *site) refusedWithoutProof(hosts []*cluster.Host, leaver *cluster.Host) {
	s.Helper()
	fresh := s.lab.Host(leaver.Version)
	join := s.start(fresh, at(hosts), "-cluster-size=5", "-learner=never")
	s.wantWait(s.command("leave", leaver, at(hosts)), "quorum-at-risk")
	s.wantWait(join, "quorum-at-risk")
}
