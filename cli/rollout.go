package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/command/secretrotate"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// rolloutHandlers returns this host's handler for each kind of rolling operation.
func (a *app) rolloutHandlers(h *host.Host, t *etcdunit.Target) map[rollout.Verb]rolloutexec.Handler {
	handlers := map[rollout.Verb]rolloutexec.Handler{
		rollout.Restart: restartHandler{h, t},
		rollout.Prefer:  secretrotate.NewHandler(h, t, a.options.Fleet.SecretFile),
		rollout.Drop:    secretrotate.NewHandler(h, t, a.options.Fleet.SecretFile),
		rollout.Upgrade: a.upgradeHandler(h, t),
	}
	for verb, handler := range handlers {
		handlers[verb] = servingGuard{handler, h, t}
	}
	return handlers
}

// servingGuard wraps a handler, and rejects a task while this host's member serves fewer URLs or APIs
// than before its last restart. Without the guard, a repeated rolling operation would often find this
// host already done, and would move on to the next host, which would then lose the same URLs or APIs.
type servingGuard struct {
	rolloutexec.Handler
	h *host.Host
	t *etcdunit.Target
}

func (p servingGuard) Check(ctx context.Context, task rollout.Task) (due bool, err error) {
	due, err = p.Handler.Check(ctx, task)
	if err != nil || task.IgnoreLostEndpoints {
		return due, err
	}
	return due, restart.CheckServing(ctx, p.h, p.t, due && task.Verb != rollout.Prefer)
}

// openForRollout connects afresh for a rolling operation that maintain takes part in.
func (a *app) openForRollout(ctx context.Context) (rolloutexec.HostState, error) {
	h, t, disconnect, err := a.connect(ctx, a.asMember(a.options.WithoutDeadAfter()))
	if err != nil {
		return rolloutexec.HostState{}, err
	}
	return rolloutexec.HostState{Keys: rolloutexec.KeysOf(h.Settings), Handlers: a.rolloutHandlers(h, t), Reporter: h.Reporter, Close: disconnect}, nil
}

// coordinateRollout makes this host the coordinating host, and calls the function work to start rolling
// operations. It then prints their outcome.
func (a *app) coordinateRollout(ctx context.Context, h *host.Host, o rolloutexec.Options, work func(*rolloutexec.Session) error) error {
	s, err := rolloutexec.Begin(ctx, h, o)
	if err != nil {
		return err
	}
	failed := work(s)
	if err := s.End(ctx, failed).Write(a.stdout, a.common.format == "json"); err != nil {
		return cmp.Or[error](failed, exit.Unexpected(fmt.Errorf("write the report: %w", err)))
	}
	return failed
}
