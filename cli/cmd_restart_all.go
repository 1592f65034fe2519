package cli

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
)

func (cmd *restartCmd) restartAll(ctx context.Context, h *host.Host, t *etcdunit.Target) error {
	o := rolloutexec.Options{Title: "restart --all", DryRun: cmd.restart.DryRun, Yes: cmd.restart.Yes, IgnorePatroni: cmd.ignorePatroni, OwnHandler: servingGuard{restartHandler{h, t}, h, t}}
	return cmd.coordinateRollout(ctx, h, o, func(s *rolloutexec.Session) error {
		restart.WarnOfAllDependents(ctx, h, t, s.Status())
		if cmd.restart.IgnoreLostEndpoints && !cmd.restart.DryRun { // restart.Run also forgets the lost endpoints, but is not called if this host needs no restart
			if err := h.Serving().AcceptLosses(ctx); err != nil {
				return err
			}
		}
		return s.Run(ctx, rollout.Task{Verb: rollout.Restart, IfChanged: cmd.restart.IfChanged, IgnoreLostEndpoints: cmd.restart.IgnoreLostEndpoints})
	})
}

// restartHandler carries out this host's share of restart --all.
type restartHandler struct {
	h *host.Host
	t *etcdunit.Target
}

func (p restartHandler) Check(ctx context.Context, task rollout.Task) (due bool, err error) {
	// systemd is reloaded only in Do. If the unit's files have changed since the last reload, this
	// check cannot see what has changed, and has to assume that a restart is due.
	canCompare := p.t.Manager != nil && p.t.Unit.Up && !p.t.Unit.Stale
	if task.IfChanged && canCompare {
		_, _ = p.h.Observe(ctx) // restart.PendingChanges needs the observation only to detect a downgrade, so an error is ignored
		if changes, err := restart.PendingChanges(ctx, p.h, p.t); err == nil && len(changes) == 0 {
			return false, nil
		}
	}
	return true, restart.Check(ctx, p.h, p.t)
}

func (p restartHandler) Do(ctx context.Context, task rollout.Task) error {
	_, err := restart.Run(ctx, p.h, p.t, restart.Options{Yes: task.Outage, IfChanged: task.IfChanged, IgnoreLostEndpoints: task.IgnoreLostEndpoints})
	return err
}
