package membership

import (
	"fmt"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// These tests check who cleans up after several hosts have died during their joins. No host has a target size, so the
// size has to be stored in the cluster.

// TestTwoCrashes kills two hosts between the removal and the add.
func TestTwoCrashes(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"2.3", "3.6"} {
		t.Run(version, func(t *testing.T) {
			s, n := scenario.NewWithNetwork(t, 3)
			c := &crash{Scenario: s, n: n, hosts: s.Lab.Hosts(2, version)}
			s.Lab.Found(c.hosts...)
			gone := s.Lab.Host(version)
			n.Port(gone) // refuses connections
			c.hosts[0].Add(gone.PeerURL())
			for range 2 {
				c.killedAt(s.Lab.Host(version), boundary{"add", 0, false})
				if n := len(c.hosts[0].Members()); n != 2 {
					t.Fatalf("%d members, want 2: elastic-etcd was killed at another point", n)
				}
				c.ExpireMembershipLock(c.hosts[0])
			}

			c.Want(c.joined(s.Lab.Host(version)), 0, "join-listed")
		})
	}
}

// TestCrashThenLeave kills a host during its join, and then another member leaves. The
// size must not grow back after the leave.
func TestCrashThenLeave(t *testing.T) {
	s, n := scenario.NewWithNetwork(t, 5)
	all := s.Lab.Hosts(5, "3.6")
	s.Lab.Found(all...)
	all[4].Kill()
	s.Lab.WaitLeader(all[:4]...)
	c := &crash{Scenario: s, n: n, hosts: all[:4]}
	c.killedAt(s.Lab.Host("3.6"), boundary{"add", 0, false})
	s.ExpireMembershipLock(all[0])
	s.WantExit(s.Leave(all[3], scenario.EndpointsFlag(all[:3]), "-discovery="), 0, "leave-done")
	s.Lab.WaitHealthy(3, all[:3]...)
	all[2].Kill()
	s.Lab.WaitLeader(all[:2]...)
	fresh := s.Lab.Host("3.6")
	s.Boot("join-listed", fresh, scenario.EndpointsFlag(all[:2]), "-discovery=")
	s.Lab.WaitHealthy(3, all[0], all[1], fresh)
}

// TestReplacementLearnerAbandoned replaces a dead member and the learner that was to replace it. That learner died or
// never started.
func TestReplacementLearnerAbandoned(t *testing.T) {
	slots.Parallel(t)
	for _, started := range []bool{false, true} {
		t.Run(fmt.Sprint("started ", started), func(t *testing.T) {
			s := scenario.New(t, 5)
			hosts := s.Lab.Hosts(5, "3.6")
			s.Bootstrap(hosts...)
			hosts[4].Kill()
			first := s.Lab.Host("3.6")
			r := s.Elastic(first, "-learner=always")
			s.Want(r, 0, "room-to-replace")
			if started {
				first.StartWith(r.Stdout)
				s.WaitCaughtUp(hosts[0], first)
				first.Kill()
			}

			s.ExpireMembershipLock(hosts[0])
			members := slices.Clone(hosts[:4])
			fresh := s.Lab.Host("3.6")
			s.Boot("room-to-replace or join-listed", fresh, "-learner=always")
			s.WantPromoted(s.Promote(fresh))
			s.Lab.WaitHealthy(5, append(members, fresh)...)
		})
	}
}

// TestReplacementLearnerUnpromoted leaves a running learner unpromoted, while the dead member that it was to replace is
// still listed. The next host completes the replacement, and then finds a full cluster.
func TestReplacementLearnerUnpromoted(t *testing.T) {
	s := scenario.New(t, 5)
	hosts := s.Lab.Hosts(5, "3.6")
	s.Bootstrap(hosts...)
	hosts[4].Kill()
	first := s.Lab.Host("3.6")
	s.Boot("room-to-replace", first, "-learner=always")
	s.WaitCaughtUp(hosts[0], first)
	s.ExpireMembershipLock(hosts[0])
	s.Want(s.Elastic(s.Lab.Host("3.6"), "-learner=always"), 75, "full")
	s.Lab.WaitHealthy(5, append(slices.Clone(hosts[:4]), first)...)
	if members := hosts[0].Members(); scenario.CountLearners(members) != 0 {
		t.Fatalf("still a learner: %+v", members)
	}
}

// TestMoreRoom promotes a learner after the member that it was to replace has returned.
// This needs a larger target size.
func TestMoreRoom(t *testing.T) {
	s := scenario.New(t, 5)
	hosts := s.Lab.Hosts(5, "3.6")
	s.Bootstrap(hosts...)
	hosts[4].Kill()
	fresh := s.Lab.Host("3.6")
	s.Boot("room-to-replace", fresh, "-learner=always")
	hosts[4].Resume()
	s.Lab.WaitHealthy(6, hosts...)
	s.WantWait(s.Command("promote", fresh), "promote-full")
	s.WantPromoted(s.Promote(fresh, "-cluster-size=7"))
	s.Lab.WaitHealthy(6, append(hosts, fresh)...)
}

// TestPartitionedLearner partitions a learner that has caught up from the other members, but not from the host that
// runs promote. It must not be promoted, although etcd would accept that.
func TestPartitionedLearner(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), scenario.VersionsWithLearners...) {
		t.Run(version, func(t *testing.T) {
			s, n := scenario.NewWithNetwork(t, 1)
			hosts := s.Lab.Hosts(1, version)
			s.Bootstrap(hosts...)
			fresh := s.Lab.Host(version)
			s.Boot("join-listed", fresh, "-cluster-size=2")
			for i := range 500 { // so many that a tenth of them exceeds the number of later entries
				hosts[0].Put(fmt.Sprint("k", i), "v")
			}

			s.WaitCaughtUp(hosts[0], fresh)
			all := append(hosts, fresh)
			scenario.SetLinks(n, fresh, all, netns.Cut)
			s.WantWait(s.Command("promote", fresh, "-cluster-size=2", scenario.EndpointsFlag(all)), "promote-behind")
			s.WantQuorum(hosts...)
			scenario.SetLinks(n, fresh, all, netns.Link{})
			s.WantPromoted(s.Promote(fresh, "-cluster-size=2", scenario.EndpointsFlag(all)))
			s.Lab.WaitHealthy(2, all...)
		})
	}
}
