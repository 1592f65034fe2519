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

// growth is a strategy and an etcd version.
type growth struct{ version, strategy string }

// growing returns one version per strategy. "make versions" tests all combinations.
func growing() (list []growth) {
	versions := etcds.Since("3.5")
	for i, strategy := range []string{"prune", "replace", "add"} {
		for j, version := range versions {
			if i == j || etcds.All() {
				list = append(list, growth{version, strategy})
			}
		}
	}
	return list
}

// TestGrow grows a cluster from three to five members, with each strategy that adds
// members.
func TestGrow(t *testing.T) {
	slots.Parallel(t)
	for _, c := range growing() {
		t.Run(c.version+"/"+c.strategy, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, c.version)
			s.Bootstrap(hosts...)
			hosts[0].Put("key", "value")
			for len(hosts) < 5 {
				fresh := s.Lab.Host(c.version)
				s.Boot("join-listed", fresh, "-cluster-size=5", "-join-strategy="+c.strategy)
				hosts = append(hosts, fresh)
				s.Lab.WaitHealthy(len(hosts), hosts...)
				s.WantKey(fresh, "value")
			}

			s.WantSameMembers(hosts[0], func() {
				s.Want(s.Elastic(s.Lab.Host(c.version), "-cluster-size=5", "-join-strategy="+c.strategy), 75, "full")
			})
		})
	}
}

// TestReplaceWhileGrowing loses a member of a cluster that is about to grow. Adding a host while the dead member is
// still listed would put the quorum at risk, so the new host replaces it.
func TestReplaceWhileGrowing(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Newest())
	s.Bootstrap(hosts...)
	hosts[2].Kill()
	fresh := s.Lab.Host(etcds.Newest())
	s.Boot("join-listed", fresh, "-cluster-size=5")
	s.Lab.WaitHealthy(3, hosts[0], hosts[1], fresh)
}

// TestInitialMembersGone replaces all initial members, one after the other. The discovery service must still lead to
// the cluster.
func TestInitialMembersGone(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	hosts[0].Put("key", "value")
	for range 4 {
		hosts[0].Kill()
		fresh := s.Lab.Host("3.6")
		s.Boot("join-listed", fresh)
		hosts = append(hosts[1:], fresh)
		s.Lab.WaitHealthy(3, hosts...)
	}

	// The registrations of the initial members stay. Of the later ones, only those of current members are left.
	if n := strings.Count(s.Discovery.Dump(s.Token), "http://127."); n != 3+3 {
		t.Fatalf("%d registrations in %s", n, s.Discovery.Dump(s.Token))
	}

	for _, h := range hosts {
		s.WantKey(h, "value")
	}
}

// TestPrepare joins only with an entry that the administrator added.
func TestPrepare(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.5") {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			fresh := s.Lab.Host(version)
			s.WantSameMembers(hosts[0], func() {
				s.Want(s.Elastic(fresh, "-join-strategy=prepared"), 78, "not-prepared")
			})
			hosts[0].Add(fresh.PeerURL())
			s.Boot("join-listed", fresh, "-join-strategy=prepare")
			s.Lab.WaitHealthy(4, append(hosts, fresh)...)
		})
	}
}

// TestCrashBetweenAddAndStart runs elastic-etcd twice before etcd starts. The second
// run adopts the entry of the first one.
func TestCrashBetweenAddAndStart(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	hosts[2].Kill()
	fresh := s.Lab.Host("3.6")
	first := s.Elastic(fresh)
	s.Want(first, 0, "join-listed")
	s.WantSameMembers(hosts[0], func() {
		second := s.Elastic(fresh)
		s.Want(second, 0, "join-listed")
		if second.Stdout != first.Stdout {
			t.Fatalf("the outputs of the two runs differ:\n%s\n%s", first.Stdout, second.Stdout)
		}
		fresh.StartWith(second.Stdout)
	})

	s.Lab.WaitHealthy(3, hosts[0], hosts[1], fresh)
}

// TestPruneTwo removes two dead members in one join. This leaves a free slot for one more host, but not for a third,
// although no host has a target size.
func TestPruneTwo(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"2.3", "3.6"} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			hosts := s.Lab.Hosts(5, version)
			s.Lab.Found(hosts...)
			hosts[3].Kill()
			hosts[4].Kill()
			s.Lab.WaitLeader(hosts[:3]...)
			flags := []string{"-discovery=", scenario.EndpointsFlag(hosts[:3]), "-join-strategy=prune"}
			alive := hosts[:3]
			for range 2 {
				fresh := s.Lab.Host(version)
				s.Boot("join-listed", fresh, flags...)
				alive = append(slices.Clone(alive), fresh)
				s.Lab.WaitHealthy(len(alive), alive...)
			}

			s.WantSameMembers(hosts[0], func() { s.Want(s.Elastic(s.Lab.Host(version), flags...), 75, "full") })
		})
	}
}

// TestWrongDataDir runs elastic-etcd with another data dir than the etcd that is
// running on the host.
func TestWrongDataDir(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	s.WantSameMembers(hosts[0], func() {
		s.Want(s.Elastic(hosts[0], "-data-dir="+t.TempDir()), 78, "own-urls-in-use")
		s.Want(s.Elastic(hosts[0]), 0, "resume-running")
	})
}

// TestFrozen freezes a member. It counts as dead after -dead-after, but not if it thaws
// earlier.
func TestFrozen(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.5") {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			frozen := hosts[2]
			if s.Lab.WaitLeader(hosts...) == frozen {
				frozen = hosts[0]
			}

			frozen.Freeze()
			fresh := s.Lab.Host(version)
			thawsInTime(s, hosts, frozen, fresh)
			frozen.Freeze()
			s.Boot("join-listed", fresh)
			s.Lab.WaitHealthy(3, append(scenario.Without(hosts, frozen), fresh)...)
		})
	}
}

func thawsInTime(s *scenario.Scenario, hosts []*cluster.Host, frozen, fresh *cluster.Host) {
	s.Helper()
	s.WantSameMembers(scenario.Without(hosts, frozen)[0], func() {
		run := s.Start(fresh, "-dead-after=30s")
		s.Lab.WaitFor("elastic-etcd to watch the frozen member", scenario.Logged(run, "reason=watch-members"))
		frozen.Thaw()
		s.Want(run.Wait(), 75, "full")
	})
	s.Lab.WaitHealthy(3, hosts...)
}

// TestSecondVoter adds a second voter to a cluster of one, as an administrator would. The cluster serves again once the
// etcd of that host runs. If the host then loses its data, it must not come back as the same member, even though the
// first member may list that member as unused after a restart.
func TestSecondVoter(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.4") {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			first, second := s.Lab.Host(version), s.Lab.Host(version)
			s.Bootstrap(first)
			first.Put("key", "value")
			first.Add(second.PeerURL())
			s.Boot("join-listed", second)
			s.Lab.WaitHealthy(2, first, second)
			s.WantKey(second, "value")

			first.Kill()
			second.Kill()
			second.Wipe()
			run := s.Start(second, "-timeout=10s")
			first.Resume()
			s.Want(run.Wait(), 75, "no-quorum")
		})
	}
}
