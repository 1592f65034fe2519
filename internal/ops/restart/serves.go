package restart

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
)

// CheckServing is a host's check for a rolling operation, before any member stops. It fails if the next start
// is certain to lose an endpoint, or if the last one has. restarts says that this host would restart etcd.
func CheckServing(ctx context.Context, h Host, t *etcdunit.Target, restarts bool) error {
	if t.Manager == nil || !t.Unit.Up {
		return nil
	}
	if _, err := h.Observe(ctx); err != nil {
		return nil // the operation does not begin without this member
	}
	lost := h.Serving().Recheck(ctx)
	if !restarts {
		return lost
	}
	if lost != nil { // only a start with other settings can repair it
		if changes, _ := Changed(ctx, h, t); len(changes) == 0 || slices.Contains(changes, unknown) {
			return lost
		}
	}
	_, err := servedUntilStop(ctx, h, t)
	return err
}

// servedUntilStop returns what the running etcd serves, and an error if the next one cannot serve all of that.
func servedUntilStop(ctx context.Context, h Host, t *etcdunit.Target) ([]serving.Endpoint, error) {
	next, err := h.Config().NextStart(ctx, t)
	if err != nil {
		return nil, wouldFail(err)
	}
	listeners := serving.Listeners(next.EtcdConf)
	if running, known := runningInputs(t); known && running.Listeners != nil {
		listeners = running.Listeners
	}
	next.EtcdConf.Release = h.Latest().EtcdRelease
	guard := h.Serving()
	served := guard.Served(ctx, listeners)
	return served, guard.CheckNext(served, next.EtcdConf)
}

// readServed notes what etcd serves, and refuses a restart that would take clients from this member, or
// from a second one.
func (r *run) readServed(ctx context.Context) (err error) {
	if !r.t.Unit.Up || r.IgnoreLostEndpoints {
		return nil
	}
	if err := r.h.Serving().CheckOthers(ctx); err != nil {
		return err
	}
	r.served, err = servedUntilStop(ctx, r.h, r.t)
	return err
}

// recordServed writes what etcd serves into the cluster. It needs the restart lock, because only then is it certain
// that the host which restarted before this one has written its record.
func (r *run) recordServed(ctx context.Context) error {
	if !r.t.Unit.Up || r.IgnoreLostEndpoints {
		return nil
	}
	began, guard := time.Now(), r.h.Serving()
	if err := guard.AwaitOthers(ctx); err != nil {
		return err
	}
	r.served = guard.Record(ctx, r.served)
	if time.Since(began) < time.Second {
		return nil
	}
	return r.awaitTurn(ctx) // the last decision is too old for a stop
}

// confirmServed returns nil if the member serves what it did before its last restart, by this run or an
// earlier one.
func (r *run) confirmServed(ctx context.Context) error {
	switch guard := r.h.Serving(); {
	case r.DryRun:
		return nil
	case r.IgnoreLostEndpoints:
		return guard.Forget(ctx)
	default:
		return guard.Confirm(ctx, r.served)
	}
}

// hasLostClientPort reports whether the member served gRPC at an advertised URL, and does so at none now.
func (r *run) hasLostClientPort(ctx context.Context) bool {
	isGRPC := func(e serving.Endpoint) bool { return e.API == serving.GRPC && e.Advertised }
	return slices.ContainsFunc(r.served, isGRPC) && !slices.ContainsFunc(r.h.Serving().Served(ctx, nil), isGRPC)
}
