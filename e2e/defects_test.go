package e2e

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

	"github.com/sttts/elastic-etcd/e2e/cluster"
)

// debian is the etcd of Debian trixie, which has most of the defects in
// docs/defects.md. mended is the release of that minor without them.
const debian, mended = "3.5.16", "3.5.35"

// TestPromotionLost grows a cluster on an etcd that loses promotions. Hosts that join
// as the generator configures them avoid the defect, so that the upgrade to 3.6 works.
func TestPromotionLost(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, debian)
	s.found(hosts...)
	for range 2 {
		fresh := s.lab.Host(debian)
		s.joinPromoting(fresh, "-cluster-size=5")
		s.wantPromoted(s.promote(fresh))
		hosts = append(hosts, fresh)
		s.lab.WaitHealthy(len(hosts), hosts...)
	}
	s.upgrade(hosts, "3.6")
	s.lab.WaitHealthy(5, hosts...)
	s.wantQuorum(hosts...)
}

// joinPromoting joins with apply --promotes and starts etcd with the result.
func (s *site) joinPromoting(h *cluster.Host, more ...string) cluster.Result {
	s.Helper()
	dir := s.TempDir()
	r := s.command("apply", h, append(more, "--promotes", "--root="+dir, "--env-file="+dir+"/etcd.env")...).Wait()
	if r.Code != 0 {
		s.Fatalf("apply: %s", r)
	}
	b, err := os.ReadFile(filepath.Join(dir, "etcd.env"))
	if err != nil {
		s.Fatal(err)
	}
	var env []string
	for _, line := range strings.Split(strings.TrimSpace(string(b)), "\n") {
		if name, value, is := strings.Cut(line, "="); is && !strings.HasPrefix(line, "#") {
			env = append(env, name+"="+strings.Trim(value, `"`)) // these values need no escapes
		}
	}
	h.Launch(env, h.MachineFlags()...)
	return r
}

// upgrade stops all etcds and boots all hosts with another release.
func (s *site) upgrade(hosts []*cluster.Host, version string) {
	s.Helper()
	for _, h := range hosts {
		h.Stop()
		h.Version = version
	}
	for _, h := range hosts {
		s.boot(resume, h)
	}
}

// TestPromotionWarned grows a cluster of one, which needs a promotion. elastic-etcd
// warns about the defect, and its hint works.
func TestPromotionWarned(t *testing.T) {
	s := newSite(t, 1)
	hosts := s.lab.Hosts(1, debian)
	s.found(hosts...)
	for range 2 {
		fresh := s.lab.Host(debian)
		r := s.elastic(fresh, "-cluster-size=3", "-learner=always")
		s.want(r, 0, "join-listed")
		s.wantSaid(r, "etcd#19557")
		fresh.StartWith(r.Stdout)
		p := s.promote(fresh)
		s.wantPromoted(p)
		s.wantSaid(p, "run etcd 3.5.26 or later on every member before the upgrade to 3.6")
		hosts = append(hosts, fresh)
		s.lab.WaitHealthy(len(hosts), hosts...)
	}
	s.upgrade(hosts, mended)
	s.lab.WaitHealthy(3, hosts...)
	s.upgrade(hosts, "3.6")
	s.lab.WaitHealthy(3, hosts...)
}

func (s *site) wantSaid(r cluster.Result, part string) {
	s.Helper()
	if !strings.Contains(r.Stderr, part) {
		s.Fatalf("the log does not contain %q: %s", part, r)
	}
}

// TestUpgradeTooEarly checks that an etcd 3.6 neither joins nor starts beside a 3.5
// that would bring removed members back. This must not depend on a quorum.
func TestUpgradeTooEarly(t *testing.T) {
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, debian)
	s.found(hosts...)
	fresh := s.lab.Host("3.6")
	s.unchanged(hosts[0], func() {
		r := s.elastic(fresh, "-cluster-size=4")
		s.want(r, 78, "etcd-defect")
		s.wantSaid(r, "3.5.16")
	})
	hosts[2].Stop()
	hosts[2].Version = "3.6"
	s.want(s.elastic(hosts[2]), 78, "etcd-defect")
	hosts[1].Stop()
	s.want(s.elastic(hosts[2]), 78, "etcd-defect")
	s.wantExposed(hosts[0], "removed-members-return", "promotion-lost", "adds-refused")
	hosts[0].Stop()
	for _, h := range hosts[:2] {
		h.Version = mended
		s.boot(resume, h)
	}
	s.lab.WaitHealthy(3, hosts[:2]...)
	s.boot("resume-member", hosts[2])
	s.lab.WaitHealthy(3, hosts...)
}

// wantExposed checks that status lists these defects.
func (s *site) wantExposed(h *cluster.Host, names ...string) {
	s.Helper()
	r := s.statusRun(h, "json")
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

// TestReplaceTwoOfFive replaces two dead members. These etcds admit no member while a
// voter is down, so both are removed before the first new host is added.
func TestReplaceTwoOfFive(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"3.4", debian, mended} {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 5)
			hosts := s.lab.Hosts(5, version)
			s.found(hosts...)
			hosts[3].Kill()
			hosts[4].Kill()
			hosts = hosts[:3]
			for range 2 {
				fresh := s.lab.Host(version)
				s.boot("join-listed", fresh)
				s.wantPromoted(s.promote(fresh))
				hosts = append(hosts, fresh)
			}
			s.lab.WaitHealthy(5, hosts...)
		})
	}
}

// TestReplaceWithRoom does the same in a cluster with room. A strategy that removes no
// member waits and names the cause.
func TestReplaceWithRoom(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"3.4", debian} {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 4)
			hosts := s.lab.Hosts(4, version)
			s.found(hosts...)
			hosts[3].Kill()
			fresh := s.lab.Host(version)
			s.unchanged(hosts[0], func() {
				r := s.elastic(fresh, "-cluster-size=5", "-join-strategy=add", "-timeout=8s")
				s.want(r, 75, "add-blocked")
				s.wantSaid(r, "--join-strategy=prune")
			})
			s.boot("join-listed", fresh, "-cluster-size=5")
			s.lab.WaitHealthy(4, append(hosts[:3:3], fresh)...)
		})
	}
}

// TestMovedLearner moves a learner to another host. An etcd that turns a learner into a
// voter when its peer URLs change must not be asked to change them.
func TestMovedLearner(t *testing.T) {
	t.Parallel()
	for version, reason := range map[string]string{"3.4": "etcd-defect", debian: "etcd-defect", mended: ""} {
		t.Run(version, func(t *testing.T) {
			s := newSite(t, 2)
			hosts := s.lab.Hosts(2, version)
			s.found(hosts...)
			learner := s.lab.Host(version)
			s.boot("join-listed", learner, "-cluster-size=3", "-learner=always")
			s.lab.WaitHealthy(3, hosts...)
			s.intentRunsOut(hosts[0])
			s.followed(hosts[0], learner) // its data must know the members
			learner.Stop()
			moved := s.lab.Host(version)
			moved.TakeDisk(learner)
			if reason != "" {
				s.unchanged(hosts[0], func() { s.want(s.elastic(moved, "-cluster-size=3"), 78, reason) })
				return
			}
			s.boot("resume-member", moved, "-cluster-size=3")
			hosts[0].WaitMembers("the new name of the member", func(list cluster.Membership) bool { m, _ := list.Of(moved); return m.Name == moved.Name })
			s.wantPromoted(s.promote(moved, "-cluster-size=3"))
			s.lab.WaitHealthy(3, hosts[0], hosts[1], moved)
		})
	}
}

// followed waits until a learner has applied what a voter has applied now.
func (s *site) followed(voter, learner *cluster.Host) {
	s.Helper()
	s.lab.WaitFor("the learner to follow", func(ctx context.Context) error {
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

// TestDefects checks rows of the table of defects on real servers: debian has them,
// mended has not.
func TestDefects(t *testing.T) {
	t.Parallel()
	for name, has := range map[string]func(*site, string) bool{
		"promotion-lost":         losesPromotions,
		"update-forgets-learner": forgetsLearners,
		"adds-refused":           refusesAdds,
	} {
		for version, want := range map[string]bool{debian: true, mended: false} {
			holdTo(t, name, version, has, want)
		}
	}
}

// holdTo checks one defect on a real server.
func holdTo(t *testing.T, name, version string, shows func(*site, string) bool, want bool) {
	t.Run(name+"/"+version, func(t *testing.T) {
		if got := shows(newSite(t, 1), version); got != want {
			t.Errorf("etcd %s has %s: %v, want %v", version, name, got, want)
		}
	})
}

// losesPromotions grows a cluster by two learners and upgrades it, without
// elastic-etcd.
func losesPromotions(s *site, version string) bool {
	hosts := s.grownByLearners(version)
	for _, h := range hosts {
		h.Version = "3.6"
	}
	return s.diesOfLearners(hosts)
}

// grownByLearners creates a cluster of three, two of which were learners.
func (s *site) grownByLearners(version string) []*cluster.Host {
	s.Helper()
	hosts := s.lab.Hosts(1, version)
	s.lab.Found(hosts...)
	for range 2 {
		hosts = append(hosts, s.learner(hosts, version))
		s.promoted(hosts[0], hosts[len(hosts)-1])
		s.lab.WaitHealthy(len(hosts), hosts...)
	}
	return hosts
}

// diesOfLearners restarts all etcds and reports whether one fails because of too many
// learners.
func (s *site) diesOfLearners(hosts []*cluster.Host) bool {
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
	s.lab.WaitFor("etcd to end, or to serve", func(ctx context.Context) error {
		if slices.ContainsFunc(hosts, dies) {
			return nil
		}
		_, err := hosts[0].TryMembership(ctx)
		return err
	})
	return slices.ContainsFunc(hosts, dies)
}

// learner adds a learner with etcd's own API and starts it.
func (s *site) learner(hosts []*cluster.Host, version string) *cluster.Host {
	s.Helper()
	fresh := s.lab.Host(version)
	s.lab.WaitFor("etcd to add a learner", func(ctx context.Context) error {
		_, err := hosts[0].TryAddLearner(ctx, fresh.PeerURL())
		return err
	})
	fresh.Start(append(fresh.IdentityFlags(), "--initial-cluster-state=existing", "--initial-cluster="+cluster.InitialCluster(append(slices.Clip(hosts), fresh)...))...)
	return fresh
}

func (s *site) promoted(by, learner *cluster.Host) {
	s.Helper()
	s.lab.WaitFor("etcd to promote a learner", func(ctx context.Context) error {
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
func forgetsLearners(s *site, version string) bool {
	host := s.lab.Host(version)
	s.lab.Found(host)
	var id uint64
	s.lab.WaitFor("etcd to add a learner", func(ctx context.Context) (err error) {
		id, err = host.TryAddLearner(ctx, s.lab.Host(version).PeerURL())
		return err
	})
	if _, err := host.Client().MemberUpdate(s.Context(), id, []string{s.lab.Host(version).PeerURL()}); err != nil {
		s.Fatal(err)
	}
	return learners(host.Members()) == 0
}

// refusesAdds reports whether etcd rejects a new learner while one of four members is
// down.
func refusesAdds(s *site, version string) bool {
	hosts := s.lab.Hosts(4, version)
	s.lab.Found(hosts...)
	s.addable(hosts)
	hosts[3].Kill()
	s.lab.WaitLeader(hosts[:3]...)
	s.waitNoticed(hosts[0], hosts[3])
	fresh := s.lab.Host(version)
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
func (s *site) addable(hosts []*cluster.Host) {
	s.Helper()
	s.lab.WaitFor("etcd to admit a member", func(ctx context.Context) error {
		id, err := hosts[0].TryAddLearner(ctx, s.lab.Host(hosts[0].Version).PeerURL())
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
	s := newSite(t, 3)
	hosts := s.grownByLearners(debian)
	for _, h := range hosts {
		h.Stop()
		h.Version = "3.6"
	}
	for _, h := range hosts {
		r := s.elastic(h)
		s.want(r, 78, "etcd-defect")
		s.wantSaid(r, "etcd 3.5.26 or a later 3.5")
	}
	hosts[0].Resume()
	if code := hosts[0].WaitExit(); code == 0 || !strings.Contains(hosts[0].Log(), "too many learner members in cluster") {
		t.Errorf("etcd exited with %d", code)
	}
	for _, version := range []string{mended, "3.6"} {
		for _, h := range hosts {
			h.Stop()
			h.Version = version
			s.boot(resume, h)
		}
		s.lab.WaitHealthy(3, hosts...)
	}
}
