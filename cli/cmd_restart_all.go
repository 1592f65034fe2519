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
	o := rolloutexec.Options{Title: "restart --all", DryRun: cmd.restart.DryRun, Yes: cmd.restart.Yes, IgnorePatroni: cmd.ignorePatroni, Own: servingPart{restartPart{h, t}, h, t}}
	return cmd.giveOrders(ctx, h, o, func(s *rolloutexec.Session) error {
		restart.WarnOfAllDependents(ctx, h, t, s.Status())
		if cmd.restart.IgnoreLostEndpoints && !cmd.restart.DryRun { // a host without a change takes no turn
			if err := h.Serving().Forget(ctx); err != nil {
				return err
			}
		}
		return s.Carry(ctx, rollout.Task{Verb: rollout.Restart, IfChanged: cmd.restart.IfChanged, IgnoreLostEndpoints: cmd.restart.IgnoreLostEndpoints})
	})
}

// restartPart is what a host does for restart --all.
type restartPart struct {
	h *host.Host
	t *etcdunit.Target
}

func (p restartPart) Check(ctx context.Context, task rollout.Task) (due bool, err error) {
	// Only the turn reloads systemd, and then sees what has changed in the files of the unit.
	if canTell := p.t.Manager != nil && p.t.Unit.Up && !p.t.Unit.Stale; task.IfChanged && canTell {
		_, _ = p.h.Observe(ctx) // only the cluster shows a downgrade; Changed does without it
		if changes, err := restart.Changed(ctx, p.h, p.t); err == nil && len(changes) == 0 {
			return false, nil
		}
	}
	return true, restart.Check(ctx, p.h, p.t)
}

func (p restartPart) Do(ctx context.Context, task rollout.Task) error {
	_, err := restart.Run(ctx, p.h, p.t, restart.Options{Yes: task.Outage, IfChanged: task.IfChanged, IgnoreLostEndpoints: task.IgnoreLostEndpoints})
	return err
}
