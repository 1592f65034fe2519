package etcdunit

import (
	"context"
	"errors"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// EnableIfDisabled lets etcd start at boot again, because the operator may have disabled it on all hosts to prepare a
// recovery or a restore. A failure is only a warning, so that it does not keep the cluster from accepting writes.
func (t *Target) EnableIfDisabled(ctx context.Context, log *logrus.Logger) {
	if t.Manager == nil {
		return
	}

	state, err := t.Manager.State(ctx, t.Name)
	if err == nil && state.File == "disabled" {
		log.Infof("enabling %s, so that it starts at boot", t.Name)
		err = errors.Join(t.Manager.Enable(ctx, t.Name), t.Manager.Reload(ctx))
	}
	if err != nil {
		logrole.Warnf(log, "etcd may not start at boot (%v): run `systemctl enable %s`", err, t.Name)
	}
}

// IsBlocked reports whether the unit had the drop-in of package startblock when it was read.
func (t *Target) IsBlocked() bool { return slices.Contains(t.Unit.DropIns, startblock.Path(t.Name)) }
