package restart

import (
	"context"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/joiner"
)

// CheckServing is a host's check before a rolling operation stops any member. It fails if the next start is certain
// to lose an endpoint, or if the last start has lost one. willRestart says whether this host would restart etcd.
func CheckServing(ctx context.Context, h *host.Host, t *etcdunit.Target, willRestart bool) error {
	if t.Manager == nil || !t.Unit.Up {
		return nil
	}

	s, o, err := h.Observe(ctx)
	if err != nil {
		return nil // the operation does not begin without this member
	}

	guard := h.Serving(s)
	lostErr := guard.Recheck(ctx)
	if !willRestart {
		return lostErr
	}

	if lostErr != nil { // only a restart with different settings can bring the endpoint back
		if changes, _ := PendingChanges(ctx, h, t, o); len(changes) == 0 || slices.Contains(changes, unknownChange) {
			return lostErr
		}
	}

	_, err = endpointsToKeep(ctx, h, t, guard, o.EtcdRelease)
	return err
}

// endpointsToKeep returns the endpoints that the running etcd serves. It also returns an error if the next start
// cannot serve all of them.
func endpointsToKeep(ctx context.Context, h *host.Host, t *etcdunit.Target, guard serving.Guard,
	nextEtcd joiner.Release,
) ([]serving.Endpoint, error) {
	next, err := h.NextStart(ctx, t)
	if err != nil {
		return nil, wouldFail(err)
	}

	listeners := serving.Listeners(next.EtcdConf)
	if running, known := runningInputs(t); known && running.Listeners != nil {
		listeners = running.Listeners
	}

	next.EtcdConf.Release = nextEtcd
	served := guard.Served(ctx, listeners)
	return served, guard.CheckNext(served, next.EtcdConf)
}

// readServed finds out which endpoints etcd serves. It refuses the restart if this member would lose one of them, or
// if another member has already lost one.
func (r *run) readServed(ctx context.Context) (err error) {
	if !r.t.Unit.Up || r.IgnoreLostEndpoints {
		return nil
	}
	guard := r.h.Serving(r.result.Status)
	if err := guard.CheckOthers(ctx); err != nil {
		return err
	}

	r.servedEndpoints, err = endpointsToKeep(ctx, r.h, r.t, guard, r.seen.EtcdRelease)
	return err
}

// recordServed writes the list of this member's endpoints to a key in etcd. The caller must have the restart lock,
// because only then is it certain that the host which restarted before this one has written its record.
func (r *run) recordServed(ctx context.Context) error {
	if r.IgnoreLostEndpoints {
		return nil
	}

	guard := r.h.Serving(r.result.Status)
	if err := guard.AwaitOthers(ctx); err != nil {
		return err
	}

	r.servedEndpoints = guard.Record(ctx, r.servedEndpoints)
	return nil
}

// confirmServed returns nil if the member serves the same endpoints as before its last restart, whether this run or
// an earlier one restarted it.
func (r *run) confirmServed(ctx context.Context) error {
	guard := r.h.Serving(r.result.Status)
	switch {
	case r.DryRun:
		return nil
	case r.IgnoreLostEndpoints:
		return guard.AcceptLosses(ctx)
	default:
		return guard.Confirm(ctx, r.servedEndpoints)
	}
}

// hasLostClientPort reports whether the member served gRPC at an advertised URL before the restart, and now serves it
// at none of them.
func (r *run) hasLostClientPort(ctx context.Context) bool {
	isGRPC := func(e serving.Endpoint) bool { return e.API == serving.GRPC && e.Advertised }
	guard := r.h.Serving(r.result.Status)
	return slices.ContainsFunc(r.servedEndpoints, isGRPC) && !slices.ContainsFunc(guard.Served(ctx, nil), isGRPC)
}
