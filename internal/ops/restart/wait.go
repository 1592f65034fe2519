package restart

import (
	"context"
	"time"
)

const (
	// decisionLife is how long the decision that etcd may stop counts as current.
	decisionLife = time.Second
	// stopMargin is the time that the last steps and systemd need until etcd gets its signal.
	stopMargin = time.Second
	// renewalAttempts limits how often a run waits for Patroni.
	renewalAttempts = 3
)

// awaitOthers does the steps under the restart lock that may have to wait for another host, or for Patroni. After a
// wait, it decides again whether etcd may stop. That may in turn take until Patroni's next renewal is due.
func (r *run) awaitOthers(ctx context.Context) error {
	if !r.t.Unit.Up {
		return nil
	}

	decided := time.Now()
	if err := r.recordServed(ctx); err != nil {
		return err
	}

	for range renewalAttempts {
		next, known := r.awaitRenewals(ctx)
		if ctx.Err() != nil || time.Since(decided) < decisionLife {
			return ctx.Err()
		}

		if err := r.awaitLock(ctx); err != nil {
			return err
		}

		decided = time.Now()
		if !known || time.Until(next) > stopMargin {
			break
		}
	}

	return nil
}

// awaitRenewals waits for Patroni, at most as long as for another host.
func (r *run) awaitRenewals(ctx context.Context) (next time.Time, known bool) {
	ctx, cancel := context.WithTimeout(ctx, r.h.Settings().Timeout)
	defer cancel()
	return r.h.Patroni().AwaitRenewals(ctx, r.result.Status)
}
