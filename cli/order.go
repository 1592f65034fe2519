package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/conduct"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/order"
	"github.com/sttts/elastic-etcd/internal/restart"
	"github.com/sttts/elastic-etcd/internal/rotate"
	"github.com/sttts/elastic-etcd/internal/target"
)

// parts returns what this host does for each verb of an order.
func (a *app) parts(h *host.Host, t *target.Target) map[order.Verb]conduct.Part {
	parts := map[order.Verb]conduct.Part{
		order.Restart: restartPart{h, t},
		order.Prefer:  rotate.NewPart(h, t, a.options.Fleet.SecretFile),
		order.Drop:    rotate.NewPart(h, t, a.options.Fleet.SecretFile),
		order.Upgrade: a.upgradePart(h, t),
	}
	for verb, part := range parts {
		parts[verb] = servingPart{part, h, t}
	}
	return parts
}

// servingPart keeps a host from agreeing to a task while its member serves less than before its last restart.
// The part itself would often find nothing left to do there, and the next host would go on.
type servingPart struct {
	conduct.Part
	h *host.Host
	t *target.Target
}

func (p servingPart) Check(ctx context.Context, task order.Task) (due bool, err error) {
	due, err = p.Part.Check(ctx, task)
	if err != nil || task.IgnoreLostEndpoints {
		return due, err
	}
	return due, restart.CheckServing(ctx, p.h, p.t, due && task.Verb != order.Prefer)
}

// openForOrder is conduct.Follower.Open.
func (a *app) openForOrder(ctx context.Context) (conduct.Fresh, error) {
	t, err := a.etcdUnit(ctx)
	if err != nil {
		return conduct.Fresh{}, err
	}
	h, err := a.openOwnMember(ctx, t, a.options.WithoutDeadAfter())
	if err != nil {
		t.Close()
		return conduct.Fresh{}, err
	}
	return conduct.Fresh{Keys: conduct.KeysOf(h.Settings), Parts: a.parts(h, t), Reporter: h.Reporter, Close: func() { h.Close(); t.Close() }}, nil
}

// giveOrders runs work in a session, and prints what became of its orders.
func (a *app) giveOrders(ctx context.Context, h *host.Host, o conduct.Options, work func(*conduct.Session) error) error {
	s, err := conduct.Begin(ctx, h, o)
	if err != nil {
		return err
	}
	failed := work(s)
	if err := s.End(ctx, failed).Write(a.stdout, a.common.format == "json"); err != nil {
		return cmp.Or[error](failed, exit.Unexpected(fmt.Errorf("write the report: %w", err)))
	}
	return failed
}
