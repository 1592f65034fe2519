package rolloutexec

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// confirmPoll is the pause between two reads of the order while etcd is ready to stop.
const confirmPoll = 25 * time.Millisecond

var errCommandGone = exit.NotNow(errors.New("the command that coordinates the rolling operation has exited, or does not answer"))

// act takes this host's turn, and leaves the result in the report.
func (f *following) act(ctx context.Context, part Part, reporter *logging.Reporter, move rollout.Move) {
	record := f.rule.Begun(move.Order)
	if err := f.disk.Save(record); err != nil {
		f.rule.Report = f.rule.Checked(move.Order, "", false, fmt.Errorf("record the start of the rolling operation on this host: %w", err))
		return
	}
	f.log.Infof("this host begins to %s, in the rolling operation that was started from host %.80q", move.Task, move.Order.By)
	t := &turn{following: f, underway: rollout.Underway{Order: move.Order}}
	reporter.OnStep = t.noteStep
	err := t.run(ctx, func(ctx context.Context) error { return part.Do(ctx, move.Task) })
	if err != nil && t.givenUp {
		// The host is ready as before, so a command that is still alive gives it another turn.
		f.log.Warnf("this host abandons its attempt to %s, because %v: %v", move.Task, errCommandGone, err)
		f.rule.Report = f.rule.Checked(move.Order, rand.Text(), true, nil)
	} else {
		f.endTurn(record, move, err)
	}
	if unsaved := f.disk.Save(f.rule.Record); unsaved != nil {
		f.log.Warnf("record the result of this host's step: %v", unsaved)
	}
	if ctx.Err() != nil { // the unit stops, and the command would wait in vain
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollout.BeatTime)
		defer cancel()
		f.send(last)
	}
}

func (f *following) endTurn(record rollout.Record, move rollout.Move, err error) {
	f.rule.Record = record.Ended(err)
	f.rule.Report = f.rule.Recall()
	if err != nil {
		f.failed = classified(fmt.Errorf("%s: %w", move.Task, err))
	} else {
		f.Did("%s, as requested by host %.80q", move.Task, move.Order.By)
	}
}

// turn keeps a host in touch with the command while the host works.
type turn struct {
	cancel context.CancelFunc // interrupts the work

	mu sync.Mutex // protects the fields below, and the order and the report in following
	*following
	underway rollout.Underway
	waitsFor joiner.Reason // of the wait that the report names
	stops    bool          // the command has confirmed the stop of etcd, so the turn is not given up
	givenUp  bool
}

// run renews the report during the work, so that the command can tell a long turn from a host that has
// lost its power. It interrupts the work if the command ends before etcd stops.
func (t *turn) run(ctx context.Context, work func(context.Context) error) error {
	t.rule.Report = rollout.Report{Member: t.rule.Member, Serial: t.underway.Order.Serial, State: rollout.Acting}
	t.send(ctx)
	var beating sync.WaitGroup
	defer beating.Wait()
	ctx, t.cancel = context.WithCancel(ctx)
	defer t.cancel()
	beating.Go(func() { eachBeat(ctx, func() { t.beat(ctx) }) })
	return work(restart.WithGate(ctx, t.confirmStop))
}

// beat reads the order, which may have a new lease, and renews the report.
func (t *turn) beat(ctx context.Context) {
	current, err := t.store.Get(ctx, rollout.CurrentKey)
	if err != nil { // the command could not write a heartbeat either
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.underway.Unchanged += rollout.BeatTime
	if current.Revision != t.current.Revision {
		t.underway.Unchanged = 0
	}
	t.current = current
	if !t.stops && t.underway.Over(t.keys.Require, current.Value) {
		t.giveUp()
		return
	}
	t.renewReport(ctx)
}

func (t *turn) renewReport(ctx context.Context) {
	t.rule.Report.Beat++
	t.send(ctx)
}

func (t *turn) giveUp() {
	t.givenUp = true
	t.cancel()
}

// noteStep puts what the host waits for into its next report. It keeps the first text of a wait, because
// later ones only count down.
func (t *turn) noteStep(plan joiner.Plan) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.stops || plan.Step.Changes():
		t.waitsFor, t.rule.Report.Why = "", ""
	case plan.Reason != t.waitsFor:
		t.waitsFor, t.rule.Report.Why = plan.Reason, plan.Text
		if plan.Hint != "" {
			t.rule.Report.Why += " (" + plan.Hint + ")"
		}
	}
}

// confirmStop is the gate of the restart. It returns nil if etcd may stop.
func (t *turn) confirmStop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, rollout.ConfirmTime)
	defer cancel()
	confirmed := t.awaitHeartbeat(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stops = confirmed && !t.givenUp
	if !t.stops {
		t.giveUp()
		return errCommandGone
	}
	return nil
}

func (t *turn) askForHeartbeat(ctx context.Context) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rule.Report.Why = ""
	t.renewReport(ctx)
}

// awaitHeartbeat reports whether the command writes its order again before ctx ends.
func (t *turn) awaitHeartbeat(ctx context.Context) bool {
	var first []byte
	underway := rollout.Underway{Order: t.underway.Order}
	for ; ctx.Err() == nil; sleep.For(ctx, confirmPoll) {
		current, err := t.store.Get(ctx, rollout.CurrentKey)
		switch {
		case err != nil: // the leadership may just have moved
		case underway.Over(t.keys.Require, current.Value):
			return false
		case first == nil:
			first = current.Value
			t.askForHeartbeat(ctx)
		case underway.Confirmed(t.keys.Require, first, current.Value):
			return ctx.Err() == nil // else this process was suspended, and the heartbeat is old
		}
	}
	return false
}
