package repair

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	pollInterval = 100 * time.Millisecond
	// copyTime is added to --timeout, all of which the start may use before etcd runs.
	copyTime = 5 * time.Minute
)

// start starts the unit, whose data is gone in the observation o.
func (r *Repair) start(ctx context.Context, o joiner.Observation) (joiner.Plan, error) {
	r.guard.Lift(ctx) // an interrupted run may have configured the host, and left its block
	r.unit.EnableIfDisabled(ctx, r.host.Log())
	if err := r.requestStart(ctx); err != nil {
		return joiner.Plan{}, err
	}

	if obstacle, cannotJoin := joiner.ObstacleToRejoin(r.Policy(), o); cannotJoin {
		return obstacle, nil
	}
	return AwaitVote(ctx, r.host, r.unit)
}

// StartsEtcd reports whether elastic-etcd decides the starts of this host's etcd.
func (r *Repair) StartsEtcd() bool { return r.startsEtcd }

// Restart stops etcd as a repair does, and leaves the rest to the next start: see joiner.WhyNotStopOutvoted.
func (r *Repair) Restart(ctx context.Context, o joiner.Observation) error {
	if err := r.stop(ctx, o); err != nil {
		r.giveUp(ctx)
		return err
	}
	return r.requestStart(ctx)
}

func (r *Repair) requestStart(ctx context.Context) error {
	err := r.stopLastingOneshots(ctx)
	if err == nil {
		err = r.unit.Manager.RequestStart(ctx, r.unit.Name)
	}
	if err != nil {
		return exit.NotNow(err)
	}
	return nil
}

// stopLastingOneshots makes the next start decide again. systemd does not run a oneshot that has remained active.
func (r *Repair) stopLastingOneshots(ctx context.Context) error {
	for _, name := range r.unit.Unit.Needs {
		u, _ := r.unit.Manager.Unit(ctx, name) // the zero value is no oneshot
		if u.Oneshot && u.RemainsAfterExit && u.RunsElasticEtcd() {
			if err := r.unit.Manager.StopAndWait(ctx, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitEarlierRepair is for a command that is repeated after its host has joined again.
func (r *Repair) awaitEarlierRepair(ctx context.Context) (joiner.Plan, error) {
	if !r.startsEtcd || !r.unit.Unit.Up {
		return joiner.RepairedBefore(), nil
	}
	return AwaitVote(ctx, r.host, r.unit)
}

// AwaitVote waits until this host's member is a healthy voter. The start goes on if this process ends.
func AwaitVote(ctx context.Context, h *host.Host, unit *etcdunit.Target) (joiner.Plan, error) {
	s := h.Settings()
	ctx, cancel := context.WithTimeout(ctx, s.Timeout+copyTime)
	defer cancel()

	reporter := h.Reporter()
	reporter.Until, _ = ctx.Deadline()
	reporter.ExpectsLongWaits = true
	h.OmitUnreachedWarning() // about the former member

	wait := joiner.Plan{Step: joiner.StepWait, Reason: joiner.Repair, Text: "waiting until this host has joined"}
	for {
		reporter.Step(wait)
		sleep.For(ctx, pollInterval)
		state, _ := unit.Manager.State(ctx, unit.Name) // systemd drops requests while it reloads
		isDown := (state.Active == "failed" || state.Active == "inactive") && !state.Queued
		switch {
		case ctx.Err() != nil:
			return joiner.Plan{}, exit.NotNow(fmt.Errorf("this host is not a voter yet, and %s keeps trying: %s",
				unit.Name, wait.Text)).WithHintf("to see how far it has come, run: `elastic-etcd status`")
		case isDown:
			return joiner.Plan{}, exit.Refused(fmt.Errorf("the data is archived, but %s has not started: %s",
				unit.Name, cmp.Or(state.Status, state.Active))).
				WithHint(advice.Of("to see why, run: `journalctl -e -u %s`", unit.Name))
		case state.Active == "active":
			_, o, _ := h.Observe(ctx) // what cannot be observed shows no voter
			if done, votes := joiner.Rejoined(s.Policy, o); votes {
				return done, nil
			}
			wait.Text = "waiting until the new member has caught up, and votes"
		case state.Sub == "start":
			wait.Text = "waiting until etcd has copied the data from the others"
		default:
			wait.Text = describeStart(logging.ParseWait(state.Status), wait.Text)
		}
	}
}

// describeStart says what the decision of the start is waiting for, or returns the last text.
func describeStart(w logging.Wait, last string) string {
	if w.Reason == joiner.WatchMembers {
		return "making sure that the former member is down"
	}
	return cmp.Or(w.Text, last)
}
