package membership

import (
	"net"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestRepointed redirects the addresses of a dead member to another member, as a changed DNS record would. The answers
// must not be attributed to the dead member, which is replaced.
func TestRepointed(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("2.3")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts, fresh := s.Lab.Hosts(3, version), s.Lab.Host(version)
			s.Lab.Found(hosts...)
			hosts[2].Kill()
			s.Lab.WaitLeader(hosts[:2]...)
			repoint(s, hosts[2], hosts[1])
			s.Boot("join-listed", fresh, scenario.EndpointsFlag(hosts[:2]), "-discovery=", "-cluster-size=3")
			s.Lab.WaitHealthy(3, hosts[0], hosts[1], fresh)
		})
	}
}

// TestRepointedStays does the same with a strategy that removes no member. The dead
// member must not delay a joining etcd, as an unresponsive one would.
func TestRepointedStays(t *testing.T) {
	s := scenario.New(t, 1)
	hosts, fresh := s.Lab.Hosts(4, "3.5"), s.Lab.Host("3.5")
	s.Lab.Found(hosts...)
	hosts[3].Kill()
	s.Lab.WaitLeader(hosts[:3]...)
	repoint(s, hosts[3], hosts[1])
	s.Boot("join-listed", fresh, scenario.EndpointsFlag(hosts[:3]), "-discovery=", "-join-strategy=add", "-cluster-size=5")
	s.Lab.WaitHealthy(5, hosts[0], hosts[1], hosts[2], fresh)
}

// repoint forwards the addresses of a host to another one.
func repoint(s *scenario.Scenario, from, to *cluster.Host) {
	s.Helper()
	for _, port := range []string{"2379", "2380"} {
		l, err := net.Listen("tcp", net.JoinHostPort(from.Addr, port))
		if err != nil {
			s.Fatal(err)
		}
		s.Cleanup(func() { l.Close() })
		go scenario.Forward(l, net.JoinHostPort(to.Addr, port))
	}
}
