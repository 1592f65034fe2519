package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// releaseElections releases the elections of Patroni that a restore or a recovery has held, where that is safe.
func releaseElections(ctx context.Context, r *Run) error {
	o, _ := r.observation() // other tasks report the error
	s, _ := joiner.StatusOf(r.Host.Settings.Policy, o)
	if !s.Quorum || s.Data != joiner.OwnMember || s.Cluster.NoIntent != "" {
		return nil
	}
	releaser := elections.Releaser{Store: r.Host.Store(s.Cluster.ID), DryRun: r.DryRun, Report: func(text string) { r.RecordAction("%s", text) }}
	if err := releaser.Run(ctx); err != nil {
		return exit.NotNow(err)
	}
	return nil
}
