package config

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/joiner"
)

// noSpaceAlarm has the requests with which a raiser handles the alarm NOSPACE.
type noSpaceAlarm interface {
	Raise(context.Context) error
	Clear(ctx context.Context, cluster joiner.ID) error
	// Bypass returns a store that clears the alarm for each write.
	Bypass(context.Context) (etcdapi.Store, error)
}

// hostAlarm sends them through this host's member.
type hostAlarm struct{ *Run }

func (h hostAlarm) Raise(ctx context.Context) error {
	own, err := h.connectOwn(ctx)
	if err != nil {
		return err
	}
	return own.RaiseNoSpace(ctx)
}

func (h hostAlarm) Clear(ctx context.Context, cluster joiner.ID) error {
	return h.Host.Client().ClearNoSpace(ctx, cluster)
}

func (h hostAlarm) Bypass(ctx context.Context) (etcdapi.Store, error) {
	own, err := h.connectOwn(ctx)
	if err != nil {
		return nil, err
	}
	return own.StoreDespiteNoSpace(), nil
}

func (h hostAlarm) connectOwn(ctx context.Context) (*etcdapi.OwnMember, error) {
	return h.Host.Client().ConnectOwn(ctx, host.OwnAddresses(h.Host.Settings(), h.disk))
}

// awaitQuorum is host.AwaitQuorum, and keeps the data by which hostAlarm finds this host's member.
func (r *Run) awaitQuorum(ctx context.Context) (joiner.Status, error) {
	p := r.Host.Settings().Policy
	s, o, err := host.AwaitStatus(ctx, p, r.Host.Observe)
	if err != nil {
		return s, err
	}
	r.disk = o.Disk
	return s, host.RequireQuorum(p, o, s)
}
