package rolloutexec

import (
	"context"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
)

// RestartAll runs the task of restart --all in a session that this host coordinates.
func RestartAll(ctx context.Context, s *Session, log *logrus.Logger, guard serving.Guard, t *etcdunit.Target, o restart.Options) error {
	restart.WarnOfAllDependents(ctx, log, s.store, t, s.Status())

	// restart.Run also forgets the lost endpoints, but is not called if this host needs no restart.
	if o.IgnoreLostEndpoints && !o.DryRun {
		if err := guard.AcceptLosses(ctx); err != nil {
			return err
		}
	}

	return s.Run(ctx, rollout.Task{Verb: rollout.Restart, IfChanged: o.IfChanged, IgnoreLostEndpoints: o.IgnoreLostEndpoints})
}

// RestartHandler carries out this host's share of restart --all.
type RestartHandler struct {
	Host *host.Host
	Unit *etcdunit.Target
}

func (h RestartHandler) Check(ctx context.Context, task rollout.Task) (due bool, err error) {
	// systemd is reloaded only in Do. If the unit's files have changed since the last reload, this
	// check cannot see what has changed, and has to assume that a restart is due.
	canCompare := h.Unit.Manager != nil && h.Unit.Unit.Up && !h.Unit.Unit.Stale
	if task.IfChanged && canCompare {
		// restart.PendingChanges needs the observation only to detect a downgrade, so an error is ignored.
		_, o, _ := h.Host.Observe(ctx)
		if changes, err := restart.PendingChanges(ctx, h.Host, h.Unit, o); err == nil && len(changes) == 0 {
			return false, nil
		}
	}

	return true, restart.Check(ctx, h.Host, h.Unit)
}

func (h RestartHandler) Do(ctx context.Context, task rollout.Task, confirmation restart.Confirmation) error {
	_, err := restart.Run(ctx, h.Host, h.Unit, restart.Options{
		Confirmation:        confirmation,
		Checked:             true,
		Yes:                 task.Outage,
		IfChanged:           task.IfChanged,
		IgnoreLostEndpoints: task.IgnoreLostEndpoints,
	})
	return err
}

// ServingGuard wraps a handler, and rejects a task while this host's member serves fewer URLs or APIs
// than before its last restart. Without the guard, a repeated rolling operation would often find this
// host already done, and would move on to the next host, which would then lose the same URLs or APIs.
type ServingGuard struct {
	Handler
	Host *host.Host
	Unit *etcdunit.Target
}

func (g ServingGuard) Check(ctx context.Context, task rollout.Task) (due bool, err error) {
	due, err = g.Handler.Check(ctx, task)
	if err != nil || task.IgnoreLostEndpoints {
		return due, err
	}
	return due, restart.CheckServing(ctx, g.Host, g.Unit, due && task.Restarts())
}
