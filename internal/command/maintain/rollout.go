package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
)

// joinRollingOperation takes part in a rolling operation if one is running, and returns when its coordinator exits.
func joinRollingOperation(ctx context.Context, r *Run) error {
	o, err := r.observation()
	if err != nil || r.Open == nil {
		return nil
	}
	return rolloutexec.Participant{Host: r.Host, DryRun: r.DryRun, Open: r.Open, RecordAction: r.RecordAction}.Run(ctx, o)
}
