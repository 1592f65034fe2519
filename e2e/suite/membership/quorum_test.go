package membership

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// newFrozen bootstraps a cluster of three and freezes a follower. From 3.5 on, etcd considers a frozen member healthy,
// although the two others are the only possible quorum.
func newFrozen(t *testing.T, version string) (s *scenario.Scenario, healthy []*cluster.Host, frozen *cluster.Host) {
	t.Helper()
	s = scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, version)
	s.Lab.Found(hosts...)
	leader := s.Lab.WaitLeader(hosts...)
	frozen = scenario.Without(hosts, leader)[0]
	frozen.Freeze()
	return s, append([]*cluster.Host{leader}, scenario.Without(scenario.Without(hosts, leader), frozen)...), frozen
}

// refusals are joins that must be refused while a member is frozen. Each would need a majority that does not exist, or
// remove a member that is not dead yet.
var refusals = [][]string{
	{"-join-strategy=add", "-cluster-size=3"},
	{"-join-strategy=add", "-cluster-size=5"},
	{"-join-strategy=add", "-cluster-size=5", "-learner=never"},
	{"-join-strategy=replace", "-dead-after=60s"},
	{"-join-strategy=replace", "-cluster-size=5", "-dead-after=60s"},
	{"-join-strategy=prune", "-dead-after=60s"},
	{"-join-strategy=prune", "-cluster-size=5", "-dead-after=60s"},
}

// TestQuorum freezes one of three members. elastic-etcd must make no change that loses
// the quorum. It replaces the member when it counts as dead.
func TestQuorum(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("2.3")...) {
		for _, last := range [][]string{{"-join-strategy=replace"}, {"-join-strategy=prune", "-cluster-size=5"}} {
			t.Run(version+"/"+last[0], func(t *testing.T) {
				s, healthy, frozen := newFrozen(t, version)
				if len(last) == 1 { // once per version is enough
					s.WantSameMembers(healthy[0], func() { refusedAtOnce(s, healthy, version) })
				}
				s.WantQuorum(healthy...)
				replaceFrozen(s, healthy, frozen, last)
			})
		}
	}
}

// refusedAtOnce runs all refusals concurrently. Those with a long -dead-after are still watching the frozen member at
// the end, and are interrupted.
func refusedAtOnce(s *scenario.Scenario, healthy []*cluster.Host, version string) {
	s.Helper()
	var short, long []*cluster.Running
	for _, refusal := range refusals {
		flags := append([]string{scenario.EndpointsFlag(healthy), "-timeout=8s"}, refusal...)
		if !slices.Contains(refusal, "-dead-after=60s") {
			h := s.Lab.Host(version)
			short = append(short, s.Start(h, flags...))
			continue
		}
		h := s.Lab.Host(version)
		long = append(long, s.Start(h, append(flags, "-timeout=120s")...))
	}

	for _, run := range short {
		s.Want(run.Wait(), 75, "full or quorum-at-risk or watch-members or join-in-flight or member-hangs")
	}

	for _, run := range long {
		interrupted(s, run)
	}
}

// interrupted terminates a run that is waiting.
func interrupted(s *scenario.Scenario, run *cluster.Running) {
	s.Helper()
	if err := syscall.Kill(run.Pid(), syscall.SIGTERM); err != nil {
		s.Fatalf("the run was not waiting: %v: %s", err, run.Wait())
	}
	s.Want(run.Wait(), 75, "watch-members or quorum-at-risk or join-in-flight or member-hangs")
}

func replaceFrozen(s *scenario.Scenario, healthy []*cluster.Host, frozen *cluster.Host, how []string) {
	s.Helper()
	fresh := s.Lab.Host(frozen.Version)
	s.Boot("join-listed", fresh, append([]string{scenario.EndpointsFlag(healthy)}, how...)...)
	members := append(slices.Clone(healthy), fresh)
	s.Lab.WaitHealthy(3, members...)
	s.WantQuorum(members...)
	if _, listed := fresh.Membership().Of(frozen); listed {
		s.Fatalf("the frozen host %s is still a member", frozen.Name)
	}
}

// TestQuorumLost shows why TestQuorum is needed: etcd itself accepts the same changes
// and loses the quorum. Only 3.4 rejects them.
func TestQuorumLost(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("2.3")...) {
		for name, change := range changes {
			t.Run(version+"/"+name, func(t *testing.T) {
				s, healthy, frozen := newFrozen(t, version)
				if version == "3.4" {
					s.WaitInactive(healthy[0], frozen)
					wantRefused(s, func(ctx context.Context) error { return change(ctx, s, healthy) })
					s.WantQuorum(healthy...)
					return
				}
				s.Lab.WaitFor("etcd to accept the change", func(ctx context.Context) error { return change(ctx, s, healthy) })
				wantNoQuorum(s, healthy[0])
			})
		}
	}
}

var changes = map[string]func(context.Context, *scenario.Scenario, []*cluster.Host) error{
	"add": func(ctx context.Context, s *scenario.Scenario, healthy []*cluster.Host) error {
		_, err := healthy[0].TryAdd(ctx, s.Lab.Host(healthy[0].Version).PeerURL())
		return err
	},
	"remove": func(ctx context.Context, _ *scenario.Scenario, healthy []*cluster.Host) error {
		list, err := healthy[0].TryMembership(ctx)
		if err != nil {
			return err
		}
		follower, _ := list.Of(healthy[1])
		return healthy[0].TryRemove(ctx, follower.ID)
	},
}

func wantRefused(s *scenario.Scenario, change func(context.Context) error) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 10*time.Second)
	defer cancel()
	if err := change(ctx); err == nil || !strings.Contains(err.Error(), "unhealthy cluster") {
		s.Fatalf("want a refusal, got %v", err)
	}
}

// wantNoQuorum checks that a write fails for much longer than an election takes. A
// leader of 2.3 without followers does not step down.
func wantNoQuorum(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	if !strings.HasPrefix(h.Version, "2.") {
		h.WaitNoLeader()
	}
	ctx, cancel := context.WithTimeout(s.Context(), 5*time.Second)
	defer cancel()
	if err := h.TryPut(ctx, "key", "never acknowledged"); err == nil {
		s.Fatal("the cluster still has a quorum")
	}
}
