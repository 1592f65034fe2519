package restart

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	pollInterval = 50 * time.Millisecond
	// etcdStartTimeout is the time that etcd itself gets to start. It is added to --timeout, because elastic-etcd runs
	// first in the unit, and may use all of --timeout to decide whether etcd is allowed to start.
	etcdStartTimeout = time.Minute
	// logInterval is how often a wait is logged.
	logInterval = 10 * time.Second
)

// errFailed is wrapped by the error of a start that has finished without a running etcd.
var errFailed = errors.New("etcd did not start")

// start tracks one start of the unit.
type start struct {
	before     generator.State // the state of the unit before the restart request
	invocation string          // systemd's invocation ID of this start, once it has begun
	job        uint32          // the job that was queued when that invocation was first seen
}

// update remembers the invocation that the restart request has led to. systemd may have begun a retry of its own just
// before the request. The request's job then stops that invocation, and begins another one.
func (s *start) update(now generator.State) {
	isFirst := s.invocation == "" && now.Invocation != s.before.Invocation
	isOfSameJob := now.Job != 0 && now.Job == s.job
	if isFirst || isOfSameJob {
		s.invocation, s.job = now.Invocation, now.Job
	}
}

// hasFailed reports whether the start has finished without a running etcd. systemd may already be retrying.
func (s *start) hasFailed(now generator.State) bool {
	stopped := now.Active == "failed" || now.Active == "inactive"
	down := stopped && !now.Queued
	pastThisStart := strings.HasPrefix(now.Sub, "auto-restart") || now.Invocation != s.invocation
	triesAgain := s.invocation != "" && pastThisStart
	return down || triesAgain
}

// isComplete reports whether systemd counts the start as complete.
func (s *start) isComplete(now generator.State) bool {
	return now.Active == "active" && !now.Queued && now.Invocation != s.before.Invocation
}

// showsDecision reports whether the unit's status text comes from a running `elastic-etcd apply`, which decides whether
// etcd may start. As ExecCondition=, apply runs in the state condition. As a hook in ExecStartPre=, it shares the state
// start-pre with the unit's other commands, so it is recognized only while its status text says that it waits.
func showsDecision(now generator.State) bool {
	if now.Sub == "start-pre" {
		return logging.ParseWait(now.Status).Reason != ""
	}
	return now.Sub == "condition" && now.Status != ""
}

// restart asks systemd for the restart, and waits until the member is back.
func (r *run) restart(ctx context.Context) error {
	before, err := r.t.Manager.State(ctx, r.t.Name)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return exit.Unexpected(err)
	}

	answeredBefore := r.result.Status.Own().Health.QuorumConfirmed
	began := time.Now()
	r.h.Health().Annotate(r.seen, incident.Restart)
	// A stopping etcd waits a second for an idle HTTP/2 connection.
	r.h.CloseIdleConnections()
	if err := r.t.Manager.Restart(context.WithoutCancel(ctx), r.t.Name); err != nil {
		return exit.Unexpected(err)
	}

	r.result.Action = r.action()
	r.protectedUnits = nil
	logrole.Activity.In(r.h.Log()).Infof("%sing %s", r.result.Action, r.t.Name)

	if err := r.awaitReturn(ctx, &start{before: before}, began, answeredBefore); err != nil {
		return err
	}

	r.result.Down = joiner.Duration(time.Since(began)).Round()
	return nil
}

// awaitReturn waits until the start has failed, the member is healthy again, or the time is up. A member normally
// counts as back once it has caught up with the leader. In an idle cluster that proves nothing, because the raft index
// does not move. So if the member answered this host before the restart (answeredBefore), it must also answer again.
func (r *run) awaitReturn(ctx context.Context, s *start, began time.Time, answeredBefore bool) error {
	unit := format.ShellWord(r.t.Name)
	limited, cancel := context.WithTimeout(ctx, r.h.Settings().Timeout+etcdStartTimeout)
	defer cancel()

	why := "systemd has not started it yet"
	loggedAt := began
	unreachableSince := began
	for limited.Err() == nil {
		now, err := r.t.Manager.State(limited, r.t.Name)
		s.update(now)
		if !s.isComplete(now) {
			unreachableSince = time.Now()
		}

		switch {
		case err != nil: // systemd drops requests while it reloads
		case s.hasFailed(now):
			r.stopRetries(ctx, s, now)
			return r.startError(ctx, s, now, began)
		case s.isComplete(now):
			whyNotBack := r.whyNotBack(limited, answeredBefore)
			if whyNotBack != noAnswer || r.result.Status.Own().Health.Reached == "" {
				unreachableSince = time.Now()
			}
			graceOver := time.Since(unreachableSince) > serving.Grace
			if whyNotBack == "" {
				return nil
			}
			if graceOver && r.hasLostClientPort(limited) { // confirmServed reports that loss
				return nil
			}
			if limited.Err() == nil { // otherwise the timeout has cut this observation short
				why = whyNotBack
			}
		case showsDecision(now):
			why = now.Status
			// If the peer URLs have changed, the starting member does not recognize the restart lock that this host
			// took before it stopped etcd. It would wait for its own lock, so release the lock here.
			waitsForLock := s.invocation != "" && logging.ParseWait(why).Reason == joiner.JoinInFlight
			if r.hasLock && waitsForLock {
				r.releaseLock(ctx)
			}
		case now.Sub == "start-pre":
			why = "an ExecStartPre= command of the unit is still running"
		case now.Sub == "start":
			why = "etcd is running, but is not ready: it may be waiting for a quorum"
		}

		if time.Since(loggedAt) > logInterval {
			logrole.Activity.In(r.h.Log()).Info("waiting for etcd: " + why)
			loggedAt = time.Now()
		}
		sleep.For(limited, pollInterval)
	}

	if ctx.Err() != nil {
		return exit.NotNow(fmt.Errorf("interrupted: systemd continues with the restart, as systemctl status %s shows", unit))
	}

	if !r.UndoIfSlow {
		why += "; it keeps trying"
	}

	return exit.NotNow(fmt.Errorf("etcd is not back after %s: %s, and journalctl -u %s has its log", time.Since(began).Round(time.Second), why, unit))
}

const noAnswer = "its member does not answer this host"

// whyNotBack returns why this host's member is not yet taking part in its cluster again, or "" if it is.
func (r *run) whyNotBack(ctx context.Context, mustAnswer bool) string {
	if err := r.observe(ctx); err != nil {
		return err.Error()
	}

	if back, why := joiner.IsBack(r.h.Settings().Policy, r.seen); !back {
		return why.Text
	}
	if mustAnswer && !r.result.Status.Own().Health.QuorumConfirmed {
		return noAnswer
	}
	return ""
}
