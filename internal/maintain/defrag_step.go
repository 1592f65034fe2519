package maintain

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
)

// renewEvery is the pause between two renewals of the hold. They write nothing to the log.
const renewEvery = 2 * time.Second

// carryOutDefrag defragments under the hold, and then releases it. etcd goes on if this run is
// interrupted, so the hold is then left to expire.
func (r *Run) carryOutDefrag(ctx context.Context, p joiner.Policy, plan joiner.Plan) error {
	h, m, began := r.Host, *plan.Member, time.Now()
	s, _ := joiner.StatusOf(p, h.Last)
	h.Report(plan)
	err := defragmentHeld(ctx, h, plan, s.Voters == 1)
	took := time.Since(began).Round(time.Millisecond)
	h.Reporter.History.Ended(err)
	if ctx.Err() != nil {
		return exit.NotNow(fmt.Errorf("interrupted: etcd may still be at work, and the hold expires within %s", joiner.IntentTime))
	}
	joiner.EndDefrag(ctx, p, m, h)
	before, after := m.Details.DBSize, ownMember(p, h.Last).Details.DBSize
	switch shrunk := 0 < after && after < before; {
	case errors.Is(err, etcdapi.ErrNotBegun):
		return exit.NotNow(err)
	case err != nil && !shrunk: // else only the answer was lost
		return err
	case after == 0:
		r.Did("defragment member %s (%q) in %s", m.ID, m.Name, took)
	default:
		r.Did("defragment member %s (%q) from %s to %s in %s", m.ID, m.Name, format.Bytes(before), format.Bytes(after), took)
	}
	return nil
}

// defragmentHeld returns when the member serves again or has ended, however the call ends. The only
// voter has no other member to lead, nor to renew the hold.
func defragmentHeld(ctx context.Context, h *host.Host, plan joiner.Plan, alone bool) error {
	call := h.API.Defragment
	if !alone {
		call = h.API.DefragmentFollower
		defer keepHold(ctx, h, plan.Cluster, *plan.Intent)()
	}
	err := call(ctx, plan.Cluster, *plan.Member)
	if errors.Is(err, etcdapi.ErrNotBegun) {
		return err
	}
	if err != nil && ctx.Err() == nil {
		h.Reporter.Log.Warnf("%v: etcd may still be at work, so the hold stays until the member serves again", err)
	}
	for h.API.Serves(ctx, plan.Cluster, *plan.Member) != nil && pause.For(ctx, host.RetryPause) {
		if disk, unread := h.ReadDisk(); unread == nil && !disk.Running {
			return errors.New("etcd has ended during the defragmentation: its log says why")
		}
	}
	return err
}

// keepHold renews the hold in the background, until stop is called.
func keepHold(ctx context.Context, h *host.Host, cluster joiner.ID, hold joiner.Intent) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var keeper sync.WaitGroup
	keeper.Go(func() {
		failing := false
		for pause.For(ctx, renewEvery) {
			err := h.API.KeepIntent(ctx, cluster, &hold)
			if err != nil && !failing && ctx.Err() == nil {
				h.Reporter.Log.Warnf("%v: trying again", err)
			}
			failing = err != nil
		}
	})
	return func() { cancel(); keeper.Wait() }
}
