package chaos

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

var allVersions = etcds.Since("2.3")

// TestCutOffJoiner partitions a new host from a member that the other members can still reach. The member must not be
// considered dead.
func TestCutOffJoiner(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), allVersions...) {
		t.Run(version, func(t *testing.T) {
			s, n := scenario.NewWithNetwork(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			leader := s.Lab.WaitLeader(hosts...)
			follower := scenario.Without(hosts, leader)[0]
			s.WantSameMembers(leader, func() {
				cutOffRefused(s, n, version, hosts, follower, "full")
				cutOffRefused(s, n, version, hosts, leader, "full or no-evidence")
			})
			s.Lab.WaitHealthy(3, hosts...)
			s.WantQuorum(hosts...)
		})
	}
}

// cutOffRefused runs one host per strategy at the same time.
func cutOffRefused(s *scenario.Scenario, n *cluster.Net, version string, hosts []*cluster.Host, unseen *cluster.Host, reason string) {
	s.Helper()
	var runs []*cluster.Running
	for _, strategy := range []string{"add", "replace", "prune"} {
		fresh := s.Lab.Host(version)
		n.Both(n.Port(fresh), n.Port(unseen), netns.Cut)
		runs = append(runs, s.Start(fresh, scenario.EndpointsFlag(hosts), "-join-strategy="+strategy, "-timeout=12s"))
	}
	for _, run := range runs {
		s.Want(run.Wait(), 75, reason)
	}
}

// TestReboot takes a member's host down for 45 s, as for a reboot, while other hosts try to replace it. With the
// default -dead-after, it stays a member.
func TestReboot(t *testing.T) {
	slots.Parallel(t)
	const deadAfter, reboot = 60 * time.Second, 45 * time.Second
	for _, version := range etcds.Some(t.Name(), allVersions...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			var runs []*cluster.Running
			s.WantSameMembers(hosts[0], func() {
				hosts[2].Kill()
				down := time.After(reboot)
				for _, strategy := range []string{"replace", "prune"} {
					fresh := s.Lab.Host(version)
					runs = append(runs, s.Start(fresh, "-join-strategy="+strategy, "-dead-after="+deadAfter.String()))
				}
				<-down
				s.Boot(scenario.ResumeReasons, hosts[2])
				for _, run := range runs {
					s.Want(run.Wait(), 75, "full")
				}
			})

			s.Lab.WaitHealthy(3, hosts...)
		})
	}
}
