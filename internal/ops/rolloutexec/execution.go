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

// confirmPoll is the pause between two reads of the Order while the host is ready to stop etcd.
const confirmPoll = 25 * time.Millisecond

var errCoordinatorGone = exit.NotNow(errors.New("the command that coordinates the rolling operation has exited, or does not answer"))

// execute does the task after this host has received the permit, and leaves the result in the report.
func (f *participation) execute(ctx context.Context, handler Handler, reporter *logging.Reporter, decision rollout.Decision) {
	record := f.rule.StartRecord(decision.Order)
	if err := f.disk.Save(record); err != nil {
		f.rule.Report = f.rule.ReportOfCheck(decision.Order, "", false, fmt.Errorf("record the start of the rolling operation on this host: %w", err))
		return
	}

	f.log.Infof("this host begins to %s, in the rolling operation that was started from host %.80q", decision.Task, decision.Order.By)
	t := &execution{participation: f, permit: rollout.PermitCheck{Order: decision.Order}}
	reporter.OnStep = t.reportWait
	err := t.run(ctx, func(ctx context.Context) error {
		return handler.Do(ctx, decision.Task, restart.ByCoordinator(t.confirmStop))
	})
	if err != nil && t.abandoned {
		// The host reports that it is ready again, so a coordinator that is still running grants it another permit.
		f.log.Warnf("this host abandons its attempt to %s, because %v: %v", decision.Task, errCoordinatorGone, err)
		f.rule.Report = f.rule.ReportOfCheck(decision.Order, rand.Text(), true, nil)
	} else {
		f.recordResult(record, decision, err)
	}

	if saveErr := f.disk.Save(f.rule.Record); saveErr != nil {
		f.log.Warnf("record the result of this host's step: %v", saveErr)
	}

	if ctx.Err() != nil { // the unit is stopping, so send the report now, or the coordinator would wait in vain
		sendCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollout.HeartbeatInterval)
		defer cancel()
		f.send(sendCtx)
	}
}

func (f *participation) recordResult(record rollout.Record, decision rollout.Decision, err error) {
	f.rule.Record = record.WithResult(err)
	f.rule.Report = f.rule.RecordedReport()

	if err != nil {
		f.stepErr = temporaryByDefault(fmt.Errorf("%s: %w", decision.Task, err))
	} else {
		f.RecordAction("%s, as requested by host %.80q", decision.Task, decision.Order.By)
	}
}

// execution keeps a host in contact with the coordinator while the host executes a task.
type execution struct {
	cancel context.CancelFunc // interrupts the work

	mu sync.Mutex // protects the fields below, and the Order and the report in participation
	*participation
	permit        rollout.PermitCheck
	waitsFor      joiner.Reason // the reason for the wait that the report describes
	stopConfirmed bool          // the coordinator has confirmed that etcd may stop, so the permit cannot be abandoned
	abandoned     bool
}

// run calls work, and renews the report meanwhile, so that the coordinator can distinguish a long step from a host
// that has lost power. It interrupts work if the coordinator exits before etcd stops.
func (t *execution) run(ctx context.Context, work func(context.Context) error) error {
	t.rule.Report = rollout.Report{Member: t.rule.Member, Serial: t.permit.Order.Serial, State: rollout.Acting}
	t.send(ctx)

	var heartbeats sync.WaitGroup
	defer heartbeats.Wait()
	ctx, t.cancel = context.WithCancel(ctx)
	defer t.cancel()
	heartbeats.Go(func() { sleep.Repeat(ctx, rollout.HeartbeatInterval, func() { t.heartbeat(ctx) }) })

	return work(ctx)
}

// heartbeat reads the Order, which may have a new lease, and renews the report.
func (t *execution) heartbeat(ctx context.Context) {
	current, err := t.store.Get(ctx, rollout.CurrentKey)
	if err != nil { // without a quorum, the coordinator cannot write a heartbeat either
		return
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	t.permit.UnchangedFor += rollout.HeartbeatInterval
	if current.Revision != t.current.Revision {
		t.permit.UnchangedFor = 0
	}

	t.current = current

	if !t.stopConfirmed && t.permit.IsRevoked(t.keys.Require, current.Value) {
		t.abandon()
		return
	}

	t.renewReport(ctx)
}

func (t *execution) renewReport(ctx context.Context) {
	t.rule.Report.Heartbeat++
	t.send(ctx)
}

func (t *execution) abandon() {
	t.abandoned = true
	t.cancel()
}

// reportWait puts what the host is waiting for into its next report. It keeps the first message of each wait, because
// the later ones differ only in a countdown.
func (t *execution) reportWait(plan joiner.Plan) {
	t.mu.Lock()
	defer t.mu.Unlock()

	switch {
	case t.stopConfirmed || plan.Step.Changes():
		t.waitsFor = ""
		t.rule.Report.Why = ""
	case plan.Reason != t.waitsFor:
		t.waitsFor = plan.Reason
		t.rule.Report.Why = plan.Text
		if plan.Hint != "" {
			t.rule.Report.Why += " (" + plan.Hint + ")"
		}
	}
}

// confirmStop is the last check before etcd stops (see restart.Confirmation). It returns nil if the coordinator is still
// running, so that etcd may stop.
func (t *execution) confirmStop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, rollout.ConfirmTimeout)
	defer cancel()
	confirmed := t.awaitHeartbeat(ctx)

	t.mu.Lock()
	defer t.mu.Unlock()

	t.stopConfirmed = confirmed && !t.abandoned
	if !t.stopConfirmed {
		t.abandon()
		return errCoordinatorGone
	}

	return nil
}

func (t *execution) askForHeartbeat(ctx context.Context) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rule.Report.Why = ""
	t.renewReport(ctx)
}

// awaitHeartbeat reports whether the coordinator rewrites the Order before ctx expires.
func (t *execution) awaitHeartbeat(ctx context.Context) bool {
	var first []byte
	permit := rollout.PermitCheck{Order: t.permit.Order}
	for ; ctx.Err() == nil; sleep.For(ctx, confirmPoll) {
		current, err := t.store.Get(ctx, rollout.CurrentKey)
		switch {
		case err != nil: // leadership may just have been transferred
		case permit.IsRevoked(t.keys.Require, current.Value):
			return false
		case first == nil:
			first = current.Value
			t.askForHeartbeat(ctx)
		case permit.IsConfirmed(t.keys.Require, first, current.Value):
			return ctx.Err() == nil // if ctx has expired, this process was suspended, and the heartbeat is stale
		}
	}

	return false
}
