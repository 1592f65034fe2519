package promote

import (
	"context"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ops/elections"
)

// ReleaseElections waits for the nodes of Patroni after a restore or a recovery, so that PostgreSQL need not wait for the
// next maintain. It must not run in the foreground of etcd's unit, because Patroni may be ordered after that unit.
func ReleaseElections(ctx context.Context, store elections.Store, log *logrus.Logger, isRecovering bool) {
	releaser := elections.Releaser{Store: store, AwaitsNodes: true, Expected: isRecovering, Report: func(text string) { log.Info("done: " + text) }}
	if err := releaser.Run(ctx); err != nil && ctx.Err() == nil {
		log.Warnf("if an election of Patroni is held, it is left to elastic-etcd maintain: %v", err)
	}
}
