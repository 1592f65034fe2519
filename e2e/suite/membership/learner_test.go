package membership

import (
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestLearners grows a cluster from one to three members with learners. The existing
// members serve all the time, also before the new etcd starts.
func TestLearners(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), scenario.VersionsWithLearners...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			hosts := s.Lab.Hosts(1, version)
			s.Bootstrap(hosts...)
			for range 2 {
				fresh := s.Lab.Host(version)
				r := s.Elastic(fresh, "-cluster-size=3", "-learner=always")
				s.Want(r, 0, "join-listed")
				hosts[0].Put("key", "while the new host is down")
				fresh.StartWith(r.Stdout)
				s.WantPromoted(s.Promote(fresh))
				hosts = append(hosts, fresh)
				s.Lab.WaitHealthy(len(hosts), hosts...)
				if members := hosts[0].Members(); scenario.CountLearners(members) != 0 {
					t.Fatalf("still a learner: %+v", members)
				}
				s.WantKey(fresh, "while the new host is down")
			}

			s.WantPromoted(s.Promote(hosts[0])) // nothing to do
		})
	}
}

// TestSecondMember adds a second member. It is added as a learner by default.
func TestSecondMember(t *testing.T) {
	s := scenario.New(t, 1)
	hosts := s.Lab.Hosts(1, "3.6")
	s.Bootstrap(hosts...)
	fresh := s.Lab.Host("3.6")
	s.WantSameMembers(hosts[0], func() {
		s.Want(s.Elastic(fresh, "-cluster-size=2", "-learner=never"), 78, "one-to-two")
	})
	s.Boot("join-listed", fresh, "-cluster-size=2")
	s.WantPromoted(s.Promote(fresh))
	s.Lab.WaitHealthy(2, hosts[0], fresh)
}

// TestLearnerReplaces replaces a dead member in a full cluster of three. The dead
// member is removed first.
func TestLearnerReplaces(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), scenario.VersionsWithLearners...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			hosts[2].Kill()
			fresh := s.Lab.Host(version)
			s.Boot("join-listed", fresh, "-learner=always")
			s.WantPromoted(s.Promote(fresh))
			s.Lab.WaitHealthy(3, hosts[0], hosts[1], fresh)
		})
	}
}

// TestLearnerBeforeRemoval replaces a dead member in a full cluster of five. A learner is added first, and the dead
// member is removed when the learner has caught up. Here the dead member returns in the meantime, so the new one stays
// a learner until the other is dead again. No host has a target size, and the new etcd starts after the membership lock
// has expired.
func TestLearnerBeforeRemoval(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.5") {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 5)
			hosts := s.Lab.Hosts(5, version)
			s.Bootstrap(hosts...)
			hosts[4].Kill()
			fresh := s.Lab.Host(version)
			s.Token = ""
			planned(s, fresh, "remove full-dead", scenario.EndpointsFlag(hosts))
			planned(s, fresh, "add room-to-replace", scenario.EndpointsFlag(hosts), "--promotes")
			r := s.Elastic(fresh, scenario.EndpointsFlag(hosts), "-learner=always")
			s.Want(r, 0, "room-to-replace")
			s.ExpireMembershipLock(hosts[0])
			if members := hosts[0].Members(); len(members) != 6 || scenario.CountLearners(members) != 1 {
				t.Fatalf("want five voters and a learner: %+v", members)
			}

			fresh.StartWith(r.Stdout)
			hosts[4].Resume()
			s.Lab.WaitHealthy(6, hosts...)
			run := s.Command("promote", fresh, scenario.EndpointsFlag(hosts))
			s.Lab.WaitFor("the promotion to wait", scenario.Logged(run, "reason=promote-full"))
			hosts[4].Kill()
			s.WantPromoted(run.Wait())
			s.Lab.WaitHealthy(5, append(slices.Clone(hosts[:4]), fresh)...)
		})
	}
}

// planned checks that "elastic-etcd plan" shows a step.
func planned(s *scenario.Scenario, h *cluster.Host, step string, more ...string) {
	s.Helper()
	if steps, _ := s.Plan(h, more...); !slices.Contains(steps, step) {
		s.Fatalf("plan %q: %q, want %s", more, steps, step)
	}
}

// TestJoinInFlight joins two hosts. The second waits until the etcd of the first has
// started.
func TestJoinInFlight(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), "2.3", "3.4", "3.6", etcds.Newest()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			first, second := s.Lab.Host(version), s.Lab.Host(version)
			r := s.Elastic(first, "-cluster-size=5")
			s.Want(r, 0, "join-listed")
			run := s.Start(second, "-cluster-size=5")
			s.Lab.WaitFor("the second host to wait for the first", scenario.Logged(run, "reason=join-in-flight"))
			first.StartWith(r.Stdout)
			then := run.Wait()
			s.Want(then, 0, "join-listed")
			second.StartWith(then.Stdout)
			s.Lab.WaitHealthy(5, append(hosts, first, second)...)
		})
	}
}

// TestJoinAbandoned adds a host that never starts. It is removed once its membership lock has expired and it has been
// unreachable for -dead-after.
func TestJoinAbandoned(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, "3.6")
	s.Bootstrap(hosts...)
	hosts[2].Kill()
	s.Want(s.Elastic(s.Lab.Host("3.6")), 0, "join-listed") // never starts
	fresh := s.Lab.Host("3.6")
	run := s.Lab.ElasticStart(cluster.Command{Args: append(fresh.IdentityFlags(), s.Flags(fresh, "-o=flags", "-timeout=240s")...), Timeout: 5 * time.Minute})
	s.Lab.WaitFor("elastic-etcd to wait for the pending join", scenario.Logged(run, "reason=join-in-flight "))
	r := run.Wait()
	s.Want(r, 0, "full-dead")
	fresh.StartWith(r.Stdout)
	s.Lab.WaitHealthy(3, hosts[0], hosts[1], fresh)
}

// TestDeadLearnerOfOne joins a cluster with one voter and a learner that never started.
// The learner must not block the join.
func TestDeadLearnerOfOne(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"3.4", "3.6"} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			hosts := s.Lab.Hosts(1, version)
			s.Bootstrap(hosts...)
			s.Want(s.Elastic(s.Lab.Host(version), "-cluster-size=3"), 0, "join-listed")
			if _, err := hosts[0].Client().Delete(t.Context(), "_elastic-etcd/intent"); err != nil { // as if its lease had expired
				t.Fatal(err)
			}
			second := s.Lab.Host(version)
			s.Boot("join-listed", second, "-cluster-size=3")
			s.WantPromoted(s.Promote(second, "-cluster-size=3"))
			s.Lab.WaitHealthy(2, hosts[0], second)
		})
	}
}

// TestPlanTouchesNothing checks that a plan changes neither the members, nor the keys,
// nor the registrations.
func TestPlanTouchesNothing(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), scenario.VersionsWithLearners...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			hosts[2].Kill()
			// An initial member that started late may have left the lock behind, and it could expire during the test.
			s.ExpireMembershipLock(hosts[0])
			revision, registered := hosts[0].Revision(), s.Discovery.Dump(s.Token)
			s.WantSameMembers(hosts[0], func() {
				for _, strategy := range []string{"prepare", "add", "replace", "prune"} {
					s.Plan(s.Lab.Host(version), "-join-strategy="+strategy, "-learner=always")
				}
			})

			if now := hosts[0].Revision(); now != revision {
				t.Fatalf("the revision of the keys is %d, was %d", now, revision)
			}

			if now := s.Discovery.Dump(s.Token); now != registered {
				t.Fatalf("the registrations are %s, were %s", now, registered)
			}
		})
	}
}
