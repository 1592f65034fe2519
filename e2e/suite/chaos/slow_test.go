package chaos

import (
	"context"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestSlow freezes a member for most of each second. It is slow but not dead, even with
// a short -dead-after.
func TestSlow(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), "2.3", "3.5", "3.6", etcds.Newest()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Lab.Found(hosts...)
			slow, others := s.PickVictim(hosts, false)
			load := s.StartLoad(others)
			s.WantSameMembers(others[0], func() { refusedWhileSlow(s, slow, others) })
			s.Lab.WaitHealthy(3, hosts...)
			load.Verify(hosts...)
		})
	}
}

// refusedWhileSlow makes a member slow, and lets new hosts try to replace it for several times -dead-after.
func refusedWhileSlow(s *scenario.Scenario, slow *cluster.Host, others []*cluster.Host) {
	s.Helper()
	defer stutter(s, slow)()
	for range 3 {
		refusedNow(s, others)
	}
}

// refusedNow runs two hosts with strategies that would remove a dead member.
func refusedNow(s *scenario.Scenario, others []*cluster.Host) {
	s.Helper()
	var runs []*cluster.Running
	for _, strategy := range []string{"replace", "prune"} {
		fresh := s.Lab.Host(others[0].Version)
		runs = append(runs, s.Start(fresh, scenario.EndpointsFlag(others), "-dead-after=2s", "-timeout=6s", "-join-strategy="+strategy))
	}
	for _, run := range runs {
		s.Want(run.Wait(), 75, "full or watch-members or no-evidence")
	}
}

// stutter freezes and thaws an etcd continuously, until the returned function is
// called.
func stutter(s *scenario.Scenario, h *cluster.Host) (end func()) {
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		defer h.Etcd().TryThaw()
		for {
			_ = h.Etcd().TryFreeze()
			if waitOr(stop, 700*time.Millisecond) {
				return
			}
			_ = h.Etcd().TryThaw()
			letCatchUp(s.Context(), h)
		}
	}()

	return func() { close(stop); <-ended }
}

// letCatchUp gives a member up to a second to show the leader that it is alive. A request for its status would not do,
// because etcd answers that without raft. The first linearizable read waits for the member's log, and the second
// reaches the leader after the member's acknowledgement.
func letCatchUp(ctx context.Context, h *cluster.Host) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()

	for range 2 {
		_, _, _ = h.TryGet(ctx, "slow")
	}
}

// waitOr waits for d. It reports whether stop was closed earlier.
func waitOr(stop <-chan struct{}, d time.Duration) bool {
	select {
	case <-stop:
		return true
	case <-time.After(d):
		return false
	}
}
