package restart

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// HoldOptions are the flags of the command hold.
type HoldOptions struct{ Release, ProtectPatroni bool }

// Hold takes the restart lock for somebody who is about to stop this host's etcd, or releases it.
func Hold(ctx context.Context, h *host.Host, t *etcdunit.Target, o HoldOptions) (joiner.Plan, error) {
	run := func(ctx context.Context, releases bool) (joiner.Plan, error) {
		plan, _, err := h.RunAsMember(ctx, t, func(ctx context.Context, p joiner.Policy, w joiner.World) (joiner.Plan, error) {
			p.Releases = releases
			return joiner.RunHold(ctx, p, w)
		})
		return plan, err
	}

	if o.ProtectPatroni && !o.Release { // an early refusal saves the wait for the lock
		if err := h.CheckStop(ctx, true); err != nil && !exit.Retryable(err) { // a read fails while another host reboots
			return joiner.Plan{}, err
		}
	}

	plan, err := run(ctx, o.Release)
	if err != nil || o.Release || plan.Exit != joiner.ExitDone {
		return plan, err
	}

	// The wait for the lock may have taken an hour, in which Patroni may have been resumed.
	refusal := h.CheckStop(ctx, o.ProtectPatroni)
	if refusal == nil {
		return plan, nil
	}

	// etcd will not stop after all, so the lock would only block the other hosts.
	if released, err := run(context.WithoutCancel(ctx), true); err != nil || released.Exit != joiner.ExitDone {
		logrole.Warnf(h.Log(), "this host still has the restart lock: to release it, run `elastic-etcd hold --release`")
	}
	return joiner.Plan{}, refusal
}
