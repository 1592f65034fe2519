package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// releaseElections lets Patroni elect a leader again, where that is safe. A restore or a recovery holds those
// elections, because Patroni could otherwise promote a stale node on the basis of old keys.
func releaseElections(ctx context.Context, r *Run) error {
	releaser := elections.Releaser{
		Store:  r.Host.Store(r.status().Cluster.ID),
		DryRun: r.DryRun,
		Warn:   func(w advice.Warning) { logrole.Warn(r.Host.Log(), w) },
		Report: func(text string) { r.RecordAction("%s", text) },
	}
	if err := releaser.Run(ctx); err != nil {
		return exit.NotNow(err)
	}
	return nil
}
