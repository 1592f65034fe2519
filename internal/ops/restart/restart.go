package restart

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Options are the settings of one restart.
type Options struct {
	// Confirmation is required: either Local, or the one that a rolling operation has passed to its handler. If it is
	// denied, etcd keeps running, and Run undoes its preparations.
	Confirmation Confirmation

	DryRun    bool
	Yes       bool // accept the outage of a cluster of one or two voters
	IfChanged bool // leave a running etcd alone unless PendingChanges finds something
	// IgnoreLostEndpoints accepts that this or another member serves fewer endpoints than before its restart.
	IgnoreLostEndpoints bool
	// WithoutHold restarts etcd without taking the restart lock (the lock of `elastic-etcd hold`). The caller must know
	// that no other member depends on this one.
	WithoutHold bool
	// ProtectPatroni refuses a restart that would harm an old version of Patroni. Without it, Run only warns.
	ProtectPatroni bool
	// Checked means that Check has just passed. Run repeats it only if the reload of systemd changes the unit.
	Checked bool
	// Before prepares the next start, for example by switching the binary. It is called while this host has the restart
	// lock, unless BeforeNeedsNoLock is set. The check of the next start depends on its changes. A dry run does not
	// call Before, and therefore skips that check if Before is set.
	Before func(context.Context) error
	// BeforeNeedsNoLock calls Before without the restart lock. Under the alarm NOSPACE, the checks that follow Before
	// would otherwise use up this host's time slot.
	BeforeNeedsNoLock bool
	// Undo is called if the restart fails after Before has succeeded. The argument stopped is false if the old etcd is
	// still running, and true if the new etcd has failed to start. In the second case, etcd is started once more if
	// Undo reports that it has reverted the work of Before. Undo is not called if etcd is merely slow to start.
	Undo func(ctx context.Context, stopped bool) (undone bool, err error)
	// UndoIfSlow treats an etcd that is not back in time like one that has failed.
	UndoIfSlow bool
}

// Action is what a run does to etcd.
type Action string

// The actions.
const (
	None      Action = "none"
	Started   Action = "start" // it was down
	Restarted Action = "restart"
)

// Result is the report of a run. If the run fails, it shows how far the run got.
type Result struct {
	Unit    string        `json:"unit"`
	DryRun  bool          `json:"dry_run"`
	Action  Action        `json:"action"`
	Changes []Change      `json:"changes"`
	Plans   []joiner.Plan `json:"plans"` // the steps before the stop
	// Down is the time from the request to stop etcd until the member was healthy again.
	Down joiner.Duration `json:"down,omitzero"`
	// PatroniWarnings say what the restart may do to Patroni, and what Patroni needs afterwards. The log has them too.
	PatroniWarnings []advice.Warning `json:"patroni_warnings,omitempty"`
	// Status is the last one that the run has observed, if any.
	Status joiner.Status `json:"-"`
}

// run is one restart.
type run struct {
	Options
	h       *host.Host
	t       *etcdunit.Target
	result  Result
	seen    joiner.Observation // the one behind result.Status
	hasLock bool               // this host may be holding the restart lock

	checkedUnit    string   // the unitDigest with which the caller has passed Check, if it has
	protectedUnits []string // set by stopRetries: the dependent units that systemd's retries would have kept restarting

	servedEndpoints []serving.Endpoint // the endpoints that the member must serve again after the restart
}

// Run restarts the etcd of a unit, or starts it if it is down, and returns once its member has caught up with the
// leader. It is safe to call on all hosts at the same time. The settings of h must identify this host's member, by its
// data directory and peer URLs. Errors carry an exit status.
func Run(ctx context.Context, h *host.Host, t *etcdunit.Target, o Options) (Result, error) {
	r := &run{Options: o, h: h, result: Result{Unit: t.Name, DryRun: o.DryRun, Action: None, Changes: []Change{}, Plans: []joiner.Plan{}}}
	if o.Confirmation.isMissing() {
		return r.result, errNoConfirmation
	}

	if t.Manager == nil {
		return r.result, ErrNoUnit
	}

	// The connection of t to systemd closes when ctx is canceled. It would then be unknown whether systemd has
	// received a request, so use a connection that stays open.
	reconnected, err := t.Reconnect(context.WithoutCancel(ctx))
	if err != nil {
		return r.result, exit.Unexpected(err)
	}
	defer reconnected.Close()

	r.t = reconnected
	if o.Checked {
		r.checkedUnit = unitDigest(t.Unit)
	}

	err = r.noteEtcdStaysStopped(r.run(ctx))
	wasInterrupted := err != nil && ctx.Err() != nil
	if wasInterrupted && r.result.Action == None {
		err = exit.NotNow(errors.New("interrupted: etcd was not restarted"))
	}

	return r.result, err
}

func (r *run) run(ctx context.Context) error {
	due, err := r.isDue(ctx)
	if err != nil {
		return err
	}

	if !due {
		// An earlier run may have restarted etcd and lost an endpoint, which a repeated command must not pass over.
		return r.confirmServed(ctx)
	}

	if err := r.guardPatroni(ctx); err != nil {
		return err
	}

	if r.t.Unit.Up {
		warnOfDependents(ctx, r.h.Log(), r.t)
	}

	if r.DryRun {
		return r.dryRun(ctx)
	}

	if err := r.observe(ctx); err == nil {
		r.h.Health().RecordSample(ctx, r.seen) // etcd's counters are lost when it exits
	}

	if err := r.restartOrUndo(ctx); err != nil {
		return err
	}

	err = r.confirmServed(ctx)
	RefreshHostInfo(ctx, r.h, r.t, r.seen)
	r.h.Health().RecordSample(ctx, r.seen)
	return err
}

func (r *run) observe(ctx context.Context) error {
	s, o, err := r.h.Observe(ctx)
	if err == nil {
		r.result.Status, r.seen = s, o
	}
	return err
}

// update keeps the last observation that package joiner has made while it decided. It does nothing if the decision was
// interrupted or has failed before its first observation.
func (r *run) update(o joiner.Observation) {
	if o.Disk.State != "" {
		r.seen = o
		r.result.Status, _ = joiner.StatusOf(r.h.Settings().Policy, o)
	}
}

// restartOrUndo prepares the restart and carries it out. Unless systemd is still busy with it, restartOrUndo then
// reverts the preparations of a failed restart, and releases the restart lock.
func (r *run) restartOrUndo(ctx context.Context) error {
	prepared, err := r.prepare(ctx)
	if err == nil {
		err = r.finalChecksBeforeStop(ctx)
	}

	if err == nil {
		err = r.restart(ctx)
	}

	stopped := r.result.Action != None
	hasFailed := errors.Is(err, errFailed) || (r.UndoIfSlow && ctx.Err() == nil)
	underWay := err != nil && stopped && !hasFailed // systemd continues with the restart
	hasGivenUp := err != nil && !underWay
	if hasGivenUp && prepared {
		err = r.undo(ctx, stopped, err)
	}

	// An etcd that is still stopping needs the restart lock. Its next start releases the lock.
	if r.hasLock && !underWay {
		r.releaseLock(ctx)
	}

	return err
}

// finalChecksBeforeStop does the last steps before etcd stops. It may have to wait for others, so only afterwards does
// it confirm that the coordinator of a rolling operation is still running.
func (r *run) finalChecksBeforeStop(ctx context.Context) error {
	wasDown := !r.seen.Disk.Running
	guard := r.h.Serving(r.result.Status) // an interrupted observation leaves a status without a quorum
	err := r.awaitOthers(ctx)
	if err == nil {
		err = r.Confirmation.Await(ctx)
	}

	mayHaveStarted := wasDown && !r.Confirmation.isLocal
	if err == nil && mayHaveStarted {
		err = r.confirmStillDown(ctx)
	}

	if err != nil {
		// The restart is off. Other hosts would wait for this member to confirm its record of endpoints, so confirm it
		// now, which deletes it.
		_ = guard.Recheck(context.WithoutCancel(ctx))
	}

	return err
}

// confirmStillDown protects an etcd that systemd or an operator has started while this run waited for the coordinator's
// confirmation. The run took no restart lock, because etcd was down, and the cluster may depend on the member by now.
func (r *run) confirmStillDown(ctx context.Context) error {
	if err := r.observe(ctx); err == nil && r.seen.Disk.Running {
		return exit.NotNow(errors.New("etcd was down, and has started meanwhile, so it was not restarted: run this command again"))
	}
	return nil
}

// releaseLock releases the restart lock. If etcd was not stopped, it keeps a lock that the operator has taken with
// `elastic-etcd hold`.
func (r *run) releaseLock(ctx context.Context) {
	p := r.h.Settings().Policy
	if r.result.Action == None {
		p = r.policy()
	}

	w := host.NewWorld(r.h)
	joiner.EndRestartLock(ctx, p, r.seen, w)
	r.update(w.Observation())
	r.hasLock = false
}

// isDue rereads the unit, adds the changes to the result, and reports whether etcd must be restarted.
func (r *run) isDue(ctx context.Context) (bool, error) {
	if err := r.reread(ctx); err != nil {
		return false, err
	}

	// Stale means that the unit's files were edited after systemd had loaded them.
	if r.t.Unit.Stale && r.DryRun {
		r.h.Log().Warnf("the files of %s have changed, and a dry run sees that only after systemctl daemon-reload", r.t.Name)
	} else if r.t.Unit.Stale {
		if err := r.reload(ctx); err != nil {
			return false, err
		}
	}

	if !r.t.Unit.Up {
		return true, nil
	}

	if r.IfChanged {
		_ = r.observe(ctx) // PendingChanges works without an observation, and awaitLock reports the error
	}

	changes, err := PendingChanges(ctx, r.h, r.t, r.seen)
	if r.t.Unit.MainPID == 0 && slices.Contains(changes, unknownChange) { // systemd keeps trying, and no etcd runs
		return true, nil
	}

	r.result.Changes = append(r.result.Changes, changes...)
	return !r.IfChanged || len(changes) > 0, wouldFail(err)
}

func (r *run) reread(ctx context.Context) error {
	t, err := r.t.Reread(ctx)
	if err != nil {
		return exit.Unexpected(err)
	}
	r.t = t
	return nil
}

// reload makes systemd reload the unit's files, unless the configuration is invalid. After a reload with an invalid
// configuration, the systemd generator would keep etcd from starting after its next crash.
func (r *run) reload(ctx context.Context) error {
	if _, err := r.h.NextStart(ctx, r.t); errors.Is(err, confload.ErrMistakes) {
		return wouldFail(err)
	}

	if err := r.t.Reload(ctx); err != nil {
		return err
	}
	return r.reread(ctx)
}

func (r *run) action() Action {
	if r.t.Unit.Up {
		return Restarted
	}
	return Started
}

// policy returns the host's policy for a restart. The lock records the PID, so with this policy joiner.EndHold releases
// only a lock that this process has taken.
func (r *run) policy() joiner.Policy {
	p := r.h.Settings().Policy
	p.Restart = &joiner.Restart{Outage: r.Yes, Began: joiner.Duration(time.Now().UnixNano()), PID: os.Getpid()}
	return p
}

// dryRun does the checks of a restart, and adds the planned steps to the result.
func (r *run) dryRun(ctx context.Context) error {
	if r.Before == nil {
		if err := Check(ctx, r.h, r.t); err != nil {
			return err
		}
		r.warnOfBadData(ctx)
	}

	if r.t.Unit.Up {
		_, o, err := host.AwaitStatus(ctx, r.h.Settings().Policy, r.h.Observe)
		if err != nil {
			return err
		}
		r.update(o)
		if err := r.readServed(ctx); err != nil {
			return err
		}
		r.result.Plans = joiner.PredictRestart(r.policy(), o)
		if err := exit.UnlessDone(r.result.Plans[len(r.result.Plans)-1]); err != nil {
			return err
		}
	}

	r.result.Action = r.action()
	return nil
}

// prepare does everything that precedes the stop, and reports whether Before has run. The decision that etcd may stop
// comes last, so that nothing slow happens between that decision and the stop.
func (r *run) prepare(ctx context.Context) (prepared bool, err error) {
	if r.Before != nil && !r.BeforeNeedsNoLock {
		if err := r.awaitLock(ctx); err != nil {
			return false, err
		}
	}

	if r.Before != nil {
		if err := r.Before(ctx); err != nil {
			return false, err
		}
		prepared = true
	}

	if err := r.reload(ctx); err != nil {
		return prepared, err
	}

	if unitDigest(r.t.Unit) != r.checkedUnit {
		if err := Check(ctx, r.h, r.t); err != nil {
			return prepared, err
		}
	}

	if err := r.readServed(ctx); err != nil {
		return prepared, err
	}

	return prepared, r.awaitLock(ctx)
}

// awaitLock takes the restart lock, and returns nil once etcd is allowed to stop.
func (r *run) awaitLock(ctx context.Context) error {
	if !r.t.Unit.Up || r.WithoutHold {
		return nil
	}

	before := len(r.h.CompletedSteps())
	plan, o, err := r.h.Run(ctx, func(ctx context.Context, _ joiner.Policy, w joiner.World) (joiner.Plan, error) {
		return joiner.RunRestart(ctx, r.policy(), w)
	})
	r.update(o)
	if err != nil {
		return err
	}

	r.result.Plans = append(r.result.Plans, r.h.CompletedSteps()[before:]...)
	r.result.Plans = append(r.result.Plans, plan)
	if plan.Step == joiner.StepDone {
		r.hasLock = true
		r.h.Reporter().EndAs(logrole.Activity, plan)
	}

	return exit.UnlessDone(plan)
}

// undo reverts the work of Before after a failure. It returns that failure, extended by the outcome of the rollback.
func (r *run) undo(ctx context.Context, stopped bool, failure error) error {
	if r.Undo == nil {
		return failure
	}

	undone, err := r.Undo(context.WithoutCancel(ctx), stopped)
	if undone && err == nil {
		err = r.t.Reload(context.WithoutCancel(ctx))
	}

	restarts := undone && stopped
	if restarts && err == nil {
		err = r.restart(ctx)
	}

	switch {
	case err != nil:
		return exit.With(exit.Code(failure), exit.Errorf("%w; the rollback has failed, too: %v", failure, err))
	case restarts:
		return exit.Errorf("%w; etcd runs again as it did before", failure)
	}

	return failure
}
