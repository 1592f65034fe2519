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

// parts returns what this host does for each verb of an order.
func (a *app) parts(h *host.Host, t *etcdunit.Target) map[rollout.Verb]rolloutexec.Part {
	parts := map[rollout.Verb]rolloutexec.Part{
		rollout.Restart: restartPart{h, t},
		rollout.Prefer:  secretrotate.NewPart(h, t, a.options.Fleet.SecretFile),
		rollout.Drop:    secretrotate.NewPart(h, t, a.options.Fleet.SecretFile),
		rollout.Upgrade: a.upgradePart(h, t),
	}
	for verb, part := range parts {
		parts[verb] = servingPart{part, h, t}
	}
	return parts
}

// servingPart keeps a host from agreeing to a task while its member serves less than before its last restart.
// The part itself would often find nothing left to do there, and the next host would go on.
type servingPart struct {
	rolloutexec.Part
	h *host.Host
	t *etcdunit.Target
}

func (p servingPart) Check(ctx context.Context, task rollout.Task) (due bool, err error) {
	due, err = p.Part.Check(ctx, task)
	if err != nil || task.IgnoreLostEndpoints {
		return due, err
	}
	return due, restart.CheckServing(ctx, p.h, p.t, due && task.Verb != rollout.Prefer)
}

// openForOrder is rolloutexec.Follower.Open.
func (a *app) openForOrder(ctx context.Context) (rolloutexec.Fresh, error) {
	h, t, disconnect, err := a.connect(ctx, a.asMember(a.options.WithoutDeadAfter()))
	if err != nil {
		return rolloutexec.Fresh{}, err
	}
	return rolloutexec.Fresh{Keys: rolloutexec.KeysOf(h.Settings), Parts: a.parts(h, t), Reporter: h.Reporter, Close: disconnect}, nil
}

// giveOrders runs work in a session, and prints what became of its orders.
func (a *app) giveOrders(ctx context.Context, h *host.Host, o rolloutexec.Options, work func(*rolloutexec.Session) error) error {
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
