package conformance

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestPromotionLost grows a cluster on an etcd that loses promotions. Hosts that join
// as the generator configures them avoid the defect, so that the upgrade to 3.6 works.
func TestPromotionLost(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, scenario.DebianEtcd)
	s.Bootstrap(hosts...)
	for range 2 {
		fresh := s.Lab.Host(scenario.DebianEtcd)
		joinPromoting(s, fresh, "-cluster-size=5")
		s.WantPromoted(s.Promote(fresh))
		hosts = append(hosts, fresh)
		s.Lab.WaitHealthy(len(hosts), hosts...)
	}

	upgrade(s, hosts, "3.6")
	s.Lab.WaitHealthy(5, hosts...)
	s.WantQuorum(hosts...)
}

// joinPromoting joins with apply --promotes and starts etcd with the result.
func joinPromoting(s *scenario.Scenario, h *cluster.Host, more ...string) cluster.Result {
	s.Helper()
	dir := s.TempDir()
	r := s.Command("apply", h, append(more, "--promotes", "--root="+dir, "--env-file="+dir+"/etcd.env")...).Wait()
	if r.Code != 0 {
		s.Fatalf("apply: %s", r)
	}

	b, err := os.ReadFile(filepath.Join(dir, "etcd.env"))
	if err != nil {
		s.Fatal(err)
	}

	var env []string
	for line := range strings.SplitSeq(strings.TrimSpace(string(b)), "\n") {
		if name, value, is := strings.Cut(line, "="); is && !strings.HasPrefix(line, "#") {
			env = append(env, name+"="+strings.Trim(value, `"`)) // these values need no escapes
		}
	}

	h.Launch(env, h.MachineFlags()...)
	return r
}

// upgrade stops all etcds and boots all hosts with another release.
func upgrade(s *scenario.Scenario, hosts []*cluster.Host, version string) {
	s.Helper()
	for _, h := range hosts {
		h.Stop()
		h.Version = version
	}
	for _, h := range hosts {
		s.Boot(scenario.ResumeReasons, h)
	}
}

// TestPromotionWarned grows a cluster of one, which needs a promotion. elastic-etcd
// warns about the defect, and its hint works.
func TestPromotionWarned(t *testing.T) {
	s := scenario.New(t, 1)
	hosts := s.Lab.Hosts(1, scenario.DebianEtcd)
	s.Bootstrap(hosts...)
	for range 2 {
		fresh := s.Lab.Host(scenario.DebianEtcd)
		r := s.Elastic(fresh, "-cluster-size=3", "-learner=always")
		s.Want(r, 0, "join-listed")
		wantSaid(s, r, "etcd#19557")
		fresh.StartWith(r.Stdout)
		p := s.Promote(fresh)
		s.WantPromoted(p)
		wantSaid(s, p, "run etcd 3.5.26 or later on every member before the upgrade to 3.6")
		hosts = append(hosts, fresh)
		s.Lab.WaitHealthy(len(hosts), hosts...)
	}

	upgrade(s, hosts, scenario.FixedEtcd)
	s.Lab.WaitHealthy(3, hosts...)
	upgrade(s, hosts, "3.6")
	s.Lab.WaitHealthy(3, hosts...)
}

func wantSaid(s *scenario.Scenario, r cluster.Result, part string) {
	s.Helper()
	if !strings.Contains(r.Stderr, part) {
		s.Fatalf("the log does not contain %q: %s", part, r)
	}
}

// TestUpgradeTooEarly checks that an etcd 3.6 neither joins nor starts in a cluster with a 3.5 release that would bring
// removed members back. This must not depend on a quorum.
func TestUpgradeTooEarly(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, scenario.DebianEtcd)
	s.Bootstrap(hosts...)
	fresh := s.Lab.Host("3.6")
	s.WantSameMembers(hosts[0], func() {
		r := s.Elastic(fresh, "-cluster-size=4")
		s.Want(r, 78, "etcd-defect")
		wantSaid(s, r, "3.5.16")
	})

	hosts[2].Stop()
	hosts[2].Version = "3.6"
	s.Want(s.Elastic(hosts[2]), 78, "etcd-defect")
	hosts[1].Stop()
	s.Want(s.Elastic(hosts[2]), 78, "etcd-defect")
	wantExposed(s, hosts[0], "removed-members-return", "promotion-lost", "adds-refused")
	hosts[0].Stop()
	for _, h := range hosts[:2] {
		h.Version = scenario.FixedEtcd
		s.Boot(scenario.ResumeReasons, h)
	}

	s.Lab.WaitHealthy(3, hosts[:2]...)
	s.Boot("resume-member", hosts[2])
	s.Lab.WaitHealthy(3, hosts...)
}

// wantExposed checks that status lists these defects.
func wantExposed(s *scenario.Scenario, h *cluster.Host, names ...string) {
	s.Helper()
	r := s.RunStatus(h, "json")
	var out struct{ Defects []struct{ Name string } }
	if err := json.Unmarshal([]byte(r.Stdout), &out); err != nil {
		s.Fatalf("status: %v: %s", err, r)
	}
	for _, name := range names {
		if !slices.ContainsFunc(out.Defects, func(d struct{ Name string }) bool { return d.Name == name }) {
			s.Fatalf("status shows %v, not %s", out.Defects, name)
		}
	}
}

// TestReplaceTwoOfFive replaces two dead members. These etcd releases refuse to add a member while a voter is down, so
// both dead members are removed before the first new host is added.
func TestReplaceTwoOfFive(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"3.4", scenario.DebianEtcd, scenario.FixedEtcd} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 5)
			hosts := s.Lab.Hosts(5, version)
			s.Bootstrap(hosts...)
			hosts[3].Kill()
			hosts[4].Kill()
			hosts = hosts[:3]
			for range 2 {
				fresh := s.Lab.Host(version)
				s.Boot("join-listed", fresh)
				s.WantPromoted(s.Promote(fresh))
				hosts = append(hosts, fresh)
			}

			s.Lab.WaitHealthy(5, hosts...)
		})
	}
}

// TestReplaceWithRoom replaces a dead member in a cluster that has a free slot, with the same etcd releases. With a
// join strategy that never removes a member, the host waits and reports the cause.
func TestReplaceWithRoom(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"3.4", scenario.DebianEtcd} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 4)
			hosts := s.Lab.Hosts(4, version)
			s.Bootstrap(hosts...)
			hosts[3].Kill()
			fresh := s.Lab.Host(version)
			s.WantSameMembers(hosts[0], func() {
				r := s.Elastic(fresh, "-cluster-size=5", "-join-strategy=add", "-timeout=8s")
				s.Want(r, 75, "add-blocked")
				wantSaid(s, r, "--join-strategy=prune")
			})
			s.Boot("join-listed", fresh, "-cluster-size=5")
			s.Lab.WaitHealthy(4, append(hosts[:3:3], fresh)...)
		})
	}
}

// TestMovedLearner moves a learner to another host. An etcd that turns a learner into a
// voter when its peer URLs change must not be asked to change them.
func TestMovedLearner(t *testing.T) {
	slots.Parallel(t)
	for version, reason := range map[string]string{"3.4": "etcd-defect", scenario.DebianEtcd: "etcd-defect", scenario.FixedEtcd: ""} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 2)
			hosts := s.Lab.Hosts(2, version)
			s.Bootstrap(hosts...)
			learner := s.Lab.Host(version)
			s.Boot("join-listed", learner, "-cluster-size=3", "-learner=always")
			s.Lab.WaitHealthy(3, hosts...)
			s.ExpireMembershipLock(hosts[0])
			waitCaughtUp(s, hosts[0], learner) // its data must know the members
			learner.Stop()
			moved := s.Lab.Host(version)
			moved.TakeDisk(learner)
			if reason != "" {
				s.WantSameMembers(hosts[0], func() { s.Want(s.Elastic(moved, "-cluster-size=3"), 78, reason) })
				return
			}

			s.Boot("resume-member", moved, "-cluster-size=3")
			hosts[0].WaitMembers("the new name of the member", func(list cluster.Membership) bool { m, _ := list.Of(moved); return m.Name == moved.Name })
			s.WantPromoted(s.Promote(moved, "-cluster-size=3"))
			s.Lab.WaitHealthy(3, hosts[0], hosts[1], moved)
		})
	}
}

// waitCaughtUp waits until a learner has applied everything that a voter had applied at the time of the call.
func waitCaughtUp(s *scenario.Scenario, voter, learner *cluster.Host) {
	s.Helper()
	s.Lab.WaitFor("the learner to follow", func(ctx context.Context) error {
		want, err := voter.Client().Status(ctx, voter.ClientURL())
		if err != nil {
			return err
		}
		got, err := learner.Client().Status(ctx, learner.ClientURL())
		if err == nil && got.RaftAppliedIndex < want.RaftAppliedIndex {
			err = fmt.Errorf("it has applied entry %d of %d", got.RaftAppliedIndex, want.RaftAppliedIndex)
		}
		return err
	})
}

// TestDefects checks rows of the table of defects against real servers: Debian's release has these defects, and the
// fixed release does not.
func TestDefects(t *testing.T) {
	slots.Parallel(t)
	for name, has := range map[string]func(*scenario.Scenario, string) bool{
		"promotion-lost":         losesPromotions,
		"update-forgets-learner": forgetsLearners,
		"adds-refused":           refusesAdds,
	} {
		for version, want := range map[string]bool{scenario.DebianEtcd: true, scenario.FixedEtcd: false} {
			checkDefect(t, name, version, has, want)
		}
	}
}

// checkDefect checks whether a real server shows a defect.
func checkDefect(t *testing.T, name, version string, shows func(*scenario.Scenario, string) bool, want bool) {
	t.Run(name+"/"+version, func(t *testing.T) {
		if got := shows(scenario.New(t, 1), version); got != want {
			t.Errorf("etcd %s has %s: %v, want %v", version, name, got, want)
		}
	})
}

// losesPromotions grows a cluster by two learners and upgrades it, without
// elastic-etcd.
func losesPromotions(s *scenario.Scenario, version string) bool {
	hosts := grownByLearners(s, version)
	for _, h := range hosts {
		h.Version = "3.6"
	}
	return diesOfLearners(s, hosts)
}

// grownByLearners creates a cluster of three, two of which were learners.
func grownByLearners(s *scenario.Scenario, version string) []*cluster.Host {
	s.Helper()
	hosts := s.Lab.Hosts(1, version)
	s.Lab.Found(hosts...)
	for range 2 {
		hosts = append(hosts, learner(s, hosts, version))
		promoted(s, hosts[0], hosts[len(hosts)-1])
		s.Lab.WaitHealthy(len(hosts), hosts...)
	}
	return hosts
}

// diesOfLearners restarts all etcds and reports whether one fails because of too many
// learners.
func diesOfLearners(s *scenario.Scenario, hosts []*cluster.Host) bool {
	s.Helper()
	for _, h := range hosts {
		h.Stop()
	}

	for _, h := range hosts {
		h.Resume()
	}

	dies := func(h *cluster.Host) bool {
		return !h.Running() && strings.Contains(h.Log(), "too many learner members in cluster")
	}

	s.Lab.WaitFor("etcd to end, or to serve", func(ctx context.Context) error {
		if slices.ContainsFunc(hosts, dies) {
			return nil
		}
		_, err := hosts[0].TryMembership(ctx)
		return err
	})

	return slices.ContainsFunc(hosts, dies)
}

// learner adds a learner with etcd's own API and starts it.
func learner(s *scenario.Scenario, hosts []*cluster.Host, version string) *cluster.Host {
	s.Helper()
	fresh := s.Lab.Host(version)
	s.Lab.WaitFor("etcd to add a learner", func(ctx context.Context) error {
		_, err := hosts[0].TryAddLearner(ctx, fresh.PeerURL())
		return err
	})
	fresh.Start(append(fresh.IdentityFlags(), "--initial-cluster-state=existing", "--initial-cluster="+cluster.InitialCluster(append(slices.Clip(hosts), fresh)...))...)
	return fresh
}

func promoted(s *scenario.Scenario, by, learner *cluster.Host) {
	s.Helper()
	s.Lab.WaitFor("etcd to promote a learner", func(ctx context.Context) error {
		m, _ := by.Membership().Of(learner)
		if !m.Learner {
			return nil // an earlier attempt succeeded without an answer
		}
		_, err := by.Client().MemberPromote(ctx, m.ID)
		return err
	})
}

// forgetsLearners changes the peer URLs of a learner and reports whether it becomes a
// voter.
func forgetsLearners(s *scenario.Scenario, version string) bool {
	host := s.Lab.Host(version)
	s.Lab.Found(host)
	var id uint64
	s.Lab.WaitFor("etcd to add a learner", func(ctx context.Context) (err error) {
		id, err = host.TryAddLearner(ctx, s.Lab.Host(version).PeerURL())
		return err
	})
	if _, err := host.Client().MemberUpdate(s.Context(), id, []string{s.Lab.Host(version).PeerURL()}); err != nil {
		s.Fatal(err)
	}
	return scenario.CountLearners(host.Members()) == 0
}

// refusesAdds reports whether etcd rejects a new learner while one of four members is
// down.
func refusesAdds(s *scenario.Scenario, version string) bool {
	hosts := s.Lab.Hosts(4, version)
	s.Lab.Found(hosts...)
	addable(s, hosts)
	hosts[3].Kill()
	s.Lab.WaitLeader(hosts[:3]...)
	s.WaitInactive(hosts[0], hosts[3])
	fresh := s.Lab.Host(version)
	err := cluster.TryWaitFor(twiceConnected, "etcd to admit a member", func(ctx context.Context) error {
		_, err := hosts[0].TryAddLearner(ctx, fresh.PeerURL())
		return err
	})
	if err != nil && !strings.Contains(err.Error(), "unhealthy cluster") {
		s.Fatal(err)
	}

	return err != nil
}

// twiceConnected is twice the time that peers must be connected before etcd admits a
// member (HealthInterval).
const twiceConnected = 10 * time.Second

// addable waits until etcd considers the peer connections old enough to add a member.
func addable(s *scenario.Scenario, hosts []*cluster.Host) {
	s.Helper()
	s.Lab.WaitFor("etcd to admit a member", func(ctx context.Context) error {
		id, err := hosts[0].TryAddLearner(ctx, s.Lab.Host(hosts[0].Version).PeerURL())
		if err == nil {
			err = hosts[0].TryRemove(ctx, id)
		}
		return err
	})
}

// TestUpgradeOfLostPromotions upgrades all members of a cluster that grew by learners,
// without elastic-etcd, on an etcd that loses promotions. The data shows that the new
// etcd would not start.
func TestUpgradeOfLostPromotions(t *testing.T) {
	s := scenario.New(t, 3)
	hosts := grownByLearners(s, scenario.DebianEtcd)
	for _, h := range hosts {
		h.Stop()
		h.Version = "3.6"
	}

	for _, h := range hosts {
		r := s.Elastic(h)
		s.Want(r, 78, "etcd-defect")
		wantSaid(s, r, "etcd 3.5.26 or a later 3.5")
	}

	hosts[0].Resume()
	if code := hosts[0].WaitExit(); code == 0 || !strings.Contains(hosts[0].Log(), "too many learner members in cluster") {
		t.Errorf("etcd exited with %d", code)
	}

	for _, version := range []string{scenario.FixedEtcd, "3.6"} {
		for _, h := range hosts {
			h.Stop()
			h.Version = version
			s.Boot(scenario.ResumeReasons, h)
		}
		s.Lab.WaitHealthy(3, hosts...)
	}
}
