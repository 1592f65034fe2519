// Package restore implements the command restore, which bootstraps a new cluster from a snapshot on this host.
package restore

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/restore"
	"github.com/sttts/elastic-etcd/joiner"
)

// Run decides whether the restore is safe, and performs it. It returns the last plan.
func Run(ctx context.Context, p *restore.Prepared) (joiner.Plan, error) {
	plan, err := p.Decide(ctx)
	if err != nil || plan.Step != joiner.StepEmit {
		return plan, err
	}
	built, err := p.Build(ctx, plan)
	if err != nil {
		return plan, err
	}
	defer built.Close()
	if err := built.Place(ctx); err != nil {
		return plan, err
	}
	return built.Confirm(), nil
}
