package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
)

// followOrders does this host's part of an order, and stays until its command ends.
func followOrders(ctx context.Context, r *Run) error {
	o, err := r.look()
	if err != nil || r.Open == nil {
		return nil
	}
	return rolloutexec.Follower{Host: r.Host, DryRun: r.DryRun, Open: r.Open, Did: r.Did}.Follow(ctx, o)
}
