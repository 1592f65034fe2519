package etcdapi

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// newcomer is a host without data that boots while a farCluster is running. It makes the same decisions as
// elastic-etcd.
type newcomer struct {
	*API
	peerURLs []string
	removing time.Time // when it first tried to remove a member
}

func (h *newcomer) Observe(ctx context.Context) (joiner.Observation, error) {
	s := h.Look(ctx, Where{})
	return joiner.Observation{
		Disk: joiner.Disk{State: joiner.DiskFresh}, EtcdVersion: joiner.Version{Major: 3, Minor: 6},
		Clusters: s.Clusters, Views: s.Views, Failures: s.Failures, Contacts: s.Contacts, Named: s.Named,
	}, ctx.Err()
}

func (h *newcomer) Do(ctx context.Context, plan joiner.Plan) error {
	under := Under{Seen: plan.Seen, Intent: plan.Intent}
	switch plan.Step {
	case joiner.StepClaim:
		return h.Claim(ctx, plan.Cluster, plan.Intent)
	case joiner.StepRelease:
		return h.Release(ctx, plan.Cluster, *plan.Intent)
	case joiner.StepForget:
		return h.Forget(ctx, plan.Cluster, *plan.Intent)
	case joiner.StepAdd:
		return h.Add(ctx, plan.Cluster, h.peerURLs, plan.Learner, under)
	case joiner.StepRemove:
		if h.removing.IsZero() {
			h.removing = time.Now()
		}
		return h.Remove(ctx, plan.Cluster, *plan.Member, under)
	}
	return fmt.Errorf("unexpected step %s", plan.Step)
}

func (h *newcomer) Wait(ctx context.Context, d time.Duration) bool { return sleep.For(ctx, d) }
func (h *newcomer) Decided(joiner.Decision)                        {}
func (h *newcomer) Report(joiner.Plan)                             {}

// replaceFrozen boots a host while a member is frozen, and thaws that member after a delay. It returns the
// result of the run, when the host tried to remove the member, and whether the member is still in the
// cluster.
func replaceFrozen(t *testing.T, thaw time.Duration) (end joiner.Reason, removing time.Duration, kept bool) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, 3)
		c.freeze(3, true)
		defer time.AfterFunc(thaw, func() { c.freeze(3, false) }).Stop()
		h, start := &newcomer{API: farAPI(t, c), peerURLs: farLock.PeerURLs}, time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		p := joiner.Policy{Name: "n4", PeerURLs: h.peerURLs, Strategy: joiner.Replace, Size: 3, DeadAfter: joiner.Duration(5 * time.Second)}
		plan, err := joiner.Run(ctx, p, h)
		if err != nil {
			t.Fatal(err)
		}
		_, kept = memberOf(farLook(t, h.API).Members, 3)
		end, removing = plan.Reason, h.removing.Sub(start)
	})
	return end, removing, kept
}

// TestThaws: a frozen member thaws while a new host is waiting to replace it. The host must not remove it,
// even if it thaws after the removal has begun.
func TestThaws(t *testing.T) {
	thaws := time.Duration(100)
	if testing.Short() {
		thaws = 3
	}
	end, window, kept := replaceFrozen(t, time.Hour)
	if kept || end != joiner.JoinListed {
		t.Fatalf("a member that never thaws: the run ended with %s, the member was kept: %v", end, kept)
	}
	for i := range thaws {
		after := window * (i + 1) / thaws
		if end, _, kept := replaceFrozen(t, after); !kept || end != joiner.ClusterFull {
			t.Errorf("a thaw after %s of %s: the run ended with %s, the member was kept: %v", after, window, end, kept)
		}
	}
}
