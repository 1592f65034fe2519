package restart

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// HoldOptions are the flags and the circumstances of the command hold.
type HoldOptions struct {
	Release, ProtectPatroni bool
	// IsShutdown means that the host goes down whatever the answer is, so only the lock can help.
	IsShutdown bool
	// AsksAgain means that the caller repeats its request, and so does not want to wait for Patroni.
	AsksAgain bool
}

func (o HoldOptions) protects() bool { return o.ProtectPatroni && !o.IsShutdown }

// holder takes the restart lock.
type holder struct {
	HoldOptions
	h *host.Host
	t *etcdunit.Target
}

// Hold takes the restart lock for somebody who is about to stop this host's etcd, or releases it.
func Hold(ctx context.Context, h *host.Host, t *etcdunit.Target, o HoldOptions) (joiner.Plan, error) {
	hd := holder{o, h, t}
	if o.Release {
		return hd.run(ctx, true, h.Settings().Timeout)
	}

	deadline := time.Now().Add(h.Settings().Timeout)
	for {
		// This wait is no part of the lock, so that hosts without PostgreSQL can reboot in the meantime.
		if err := hd.awaitPatroni(ctx, deadline); err != nil {
			return joiner.Plan{}, err
		}

		plan, err := hd.run(ctx, false, time.Until(deadline))
		if err != nil || plan.Exit != joiner.ExitDone {
			return plan, err
		}

		// The wait for the lock may have taken an hour, in which another host has rebooted, or Patroni was resumed.
		obstacle := hd.prepareStop(ctx)
		if obstacle == nil {
			return plan, nil
		}
		if o.IsShutdown {
			h.Log().Warn(obstacle)
			return plan, nil
		}

		// etcd will not stop yet, so the lock would only block the other hosts.
		released, err := hd.run(context.WithoutCancel(ctx), true, h.Settings().Timeout)
		if err != nil || released.Exit != joiner.ExitDone {
			logrole.Warnf(h.Log(), "this host still has the restart lock: to release it, run `elastic-etcd hold --release`")
			return joiner.Plan{}, obstacle
		}
		if !hd.pauseAfter(ctx, obstacle, deadline) {
			return joiner.Plan{}, obstacle
		}
	}
}

func (hd holder) run(ctx context.Context, releases bool, timeout time.Duration) (joiner.Plan, error) {
	plan, _, err := hd.h.RunAsMember(ctx, hd.t, func(ctx context.Context, p joiner.Policy, w joiner.World) (joiner.Plan, error) {
		ctx, cancel := context.WithTimeout(ctx, max(timeout, minAttempt))
		defer cancel()
		p.Releases = releases
		return joiner.RunHold(ctx, p, w)
	})
	return plan, err
}

// minAttempt leaves time to take a free lock after Patroni has used up the timeout.
const minAttempt = 10 * time.Second

// patroniPause is the time between two checks. Each appends to the raft log, and Patroni is no quicker.
const patroniPause = 2 * time.Second

// awaitPatroni returns once nothing is known to keep this host from rebooting. An early refusal saves the wait for the lock.
func (hd holder) awaitPatroni(ctx context.Context, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline.Add(minAttempt))
	defer cancel()
	for hd.protects() {
		s, o, err := hd.h.Observe(ctx)
		if err != nil { // the attempt to take the lock reports that
			return nil
		}

		obstacle := CheckReboot(ctx, hd.h, hd.h.Patroni(), s, o)
		if obstacle == nil || !hd.pauseAfter(ctx, obstacle, deadline) {
			return obstacle
		}
	}
	return nil
}

// pauseAfter reports whether another attempt follows.
func (hd holder) pauseAfter(ctx context.Context, obstacle error, deadline time.Time) bool {
	if hd.AsksAgain || !exit.Retryable(obstacle) || time.Until(deadline) < patroniPause {
		return false
	}
	logging.ConsoleOf(hd.h.Log()).SetActivity("waiting for Patroni")
	hd.h.WarnOnce("reboot", obstacle.Error())
	return sleep.For(ctx, patroniPause)
}

// prepareStop runs with the lock.
func (hd holder) prepareStop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, max(hd.h.Settings().Timeout, minAttempt))
	defer cancel()
	s, o, err := hd.h.Observe(ctx)
	if err != nil { // then no key can be read either
		return nil
	}

	if !hd.protects() {
		hd.h.Patroni().WarnOfStop(ctx, s, o)
	} else if err := CheckReboot(ctx, hd.h, hd.h.Patroni(), s, o); err != nil {
		return err
	}
	return recordNodes(ctx, hd.h, s, hd.IsShutdown)
}
