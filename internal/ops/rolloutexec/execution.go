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
func (p *participation) execute(ctx context.Context, handler Handler, reporter *logging.Reporter, decision rollout.Decision) {
	record := p.rule.StartRecord(decision.Order)
	if err := p.disk.Save(record); err != nil {
		p.rule.Report = p.rule.ReportOfCheck(decision.Order, "", false, fmt.Errorf("record the start of the rolling operation on this host: %w", err))
		return
	}

	p.log.Infof("this host begins to %s, in the rolling operation that was started from host %.80q", decision.Task, decision.Order.By)
	t := &execution{participation: p, permit: rollout.PermitCheck{Order: decision.Order}}
	reporter.OnStep = t.reportWait
	err := t.run(ctx, func(ctx context.Context) error {
		return handler.Do(ctx, decision.Task, restart.ByCoordinator(t.confirmStop))
	})
	if err != nil && t.abandoned {
		// The host reports that it is ready again, so a coordinator that is still running grants it another permit.
		p.log.Warnf("this host abandons its attempt to %s, because %v: %v", decision.Task, errCoordinatorGone, err)
		p.rule.Report = p.rule.ReportOfCheck(decision.Order, rand.Text(), true, nil)
	} else {
		p.recordResult(record, decision, err)
	}

	if saveErr := p.disk.Save(p.rule.Record); saveErr != nil {
		p.log.Warnf("record the result of this host's step: %v", saveErr)
	}

	if ctx.Err() != nil { // the unit is stopping, so send the report now, or the coordinator would wait in vain
		sendCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rollout.HeartbeatInterval)
		defer cancel()
		p.send(sendCtx)
	}
}

func (p *participation) recordResult(record rollout.Record, decision rollout.Decision, err error) {
	p.rule.Record = record.WithResult(err)
	p.rule.Report = p.rule.RecordedReport()

	if err != nil {
		p.stepErr = temporaryByDefault(fmt.Errorf("%s: %w", decision.Task, err))
	} else {
		p.RecordAction("%s, as requested by host %.80q", decision.Task, decision.Order.By)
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
func (e *execution) run(ctx context.Context, work func(context.Context) error) error {
	e.rule.Report = rollout.Report{Member: e.rule.Member, Serial: e.permit.Order.Serial, State: rollout.Acting}
	e.send(ctx)

	var heartbeats sync.WaitGroup
	defer heartbeats.Wait()
	ctx, e.cancel = context.WithCancel(ctx)
	defer e.cancel()
	heartbeats.Go(func() { sleep.Repeat(ctx, rollout.HeartbeatInterval, func() { e.heartbeat(ctx) }) })

	return work(ctx)
}

// heartbeat reads the Order, which may have a new lease, and renews the report.
func (e *execution) heartbeat(ctx context.Context) {
	current, err := e.store.Get(ctx, rollout.CurrentKey)
	if err != nil { // without a quorum, the coordinator cannot write a heartbeat either
		return
	}

	e.mu.Lock()
	defer e.mu.Unlock()

	e.permit.UnchangedFor += rollout.HeartbeatInterval
	if current.Revision != e.current.Revision {
		e.permit.UnchangedFor = 0
	}

	e.current = current

	if !e.stopConfirmed && e.permit.IsRevoked(e.keys.Require, current.Value) {
		// The coordinator has exited, or its host has died, before this host was ready to stop etcd.
		e.abandon()
		return
	}

	e.renewReport(ctx)
}

func (e *execution) renewReport(ctx context.Context) {
	e.rule.Report.Heartbeat++
	e.send(ctx)
}

func (e *execution) abandon() {
	e.abandoned = true
	e.cancel()
}

// reportWait puts what the host is waiting for into its next report. It keeps the first message of each wait, because
// the later ones differ only in a countdown.
func (e *execution) reportWait(plan joiner.Plan) {
	e.mu.Lock()
	defer e.mu.Unlock()

	switch {
	case e.stopConfirmed || plan.Step.Changes():
		e.waitsFor = ""
		e.rule.Report.Why = ""
	case plan.Reason != e.waitsFor:
		e.waitsFor = plan.Reason
		e.rule.Report.Why = plan.Text
		if plan.Hint != "" {
			e.rule.Report.Why += " (" + plan.Hint + ")"
		}
	}
}

// confirmStop is the last check before etcd stops (see restart.Confirmation). It returns nil if the coordinator is still
// running, so that etcd may stop.
func (e *execution) confirmStop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, rollout.ConfirmTimeout)
	defer cancel()
	confirmed := e.awaitHeartbeat(ctx)

	e.mu.Lock()
	defer e.mu.Unlock()

	e.stopConfirmed = confirmed && !e.abandoned
	if !e.stopConfirmed {
		e.abandon()
		return errCoordinatorGone
	}

	return nil
}

func (e *execution) askForHeartbeat(ctx context.Context) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.rule.Report.Why = ""
	e.renewReport(ctx)
}

// awaitHeartbeat reports whether the coordinator rewrites the Order before ctx expires.
func (e *execution) awaitHeartbeat(ctx context.Context) bool {
	var first []byte
	permit := rollout.PermitCheck{Order: e.permit.Order}
	for ; ctx.Err() == nil; sleep.For(ctx, confirmPoll) {
		current, err := e.store.Get(ctx, rollout.CurrentKey)
		switch {
		case err != nil: // leadership may just have been transferred
		case permit.IsRevoked(e.keys.Require, current.Value):
			return false
		case first == nil:
			// A killed coordinator leaves its Order behind, so only a later heartbeat proves that it still runs.
			first = current.Value
			e.askForHeartbeat(ctx)
		case permit.IsConfirmed(e.keys.Require, first, current.Value):
			return ctx.Err() == nil // if ctx has expired, this process was suspended, and the heartbeat is stale
		}
	}

	return false
}
