package rolloutexec

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// maxStatusAge is how old the cluster status may get while no report changes. Each observation adds an entry to the
// raft log, so the status is not read at every poll.
const maxStatusAge = time.Second

// usualAnswerTime is enough for an idle host to start maintain and check a task, or to restart etcd. A shorter wait is
// not logged.
const usualAnswerTime = 5 * time.Second

// operation is one task of a session, while the coordinator runs it on all hosts.
type operation struct {
	*Session
	rule         rollout.Coordinator
	requiredKeys signed.Keys
	supersedes   bool               // the cluster has the record of another unfinished task of this kind, as before a rollback
	unfinished   rollout.Unfinished // stored in the cluster before the first permit

	reports              map[joiner.ID]rollout.Report // from the last poll
	polledAt, observedAt time.Time
	loggedStates         map[joiner.ID]rollout.State
	stepBegan, stepEnded map[joiner.ID]time.Time // when each host began and finished its step
	shownWait            string
	waitBegan            time.Time
}

// runTask runs a task on all hosts. With checkOnly, it only waits until all hosts are ready for it.
func (s *Session) runTask(ctx context.Context, t rollout.Task, checkOnly bool) error {
	t.Outage = s.Yes
	if err := t.Validate(); err != nil {
		return exit.Usagef("%w", err)
	}

	c := &operation{
		Session:      s,
		requiredKeys: s.keys().Require,
		polledAt:     time.Now(),
		loggedStates: map[joiner.ID]rollout.State{},
		stepBegan:    map[joiner.ID]time.Time{},
		stepEnded:    map[joiner.ID]time.Time{},
	}
	c.rule = rollout.Coordinator{Order: s.baseOrder, CheckOnly: checkOnly, Timeout: s.timeout, HasHostInfo: s.supportingHosts(ctx)}
	c.rule.Order.Task = t
	c.rule.Order.Serial = rand.Text()
	if err := c.joinSeries(ctx); err != nil {
		return temporaryByDefault(err)
	}

	if s.DryRun {
		return c.dryRun(ctx)
	}

	if !checkOnly && !t.IfChanged {
		if err := s.Guard(ctx, t); err != nil {
			return err
		}
	}

	s.loggedWait = ""
	s.ownership.replaceOrder(ctx, c.rule.Order)
	err := c.run(ctx)
	c.endProgress(ctx.Err() != nil, err)

	if !checkOnly || err != nil {
		s.result.Orders = append(s.result.Orders, c.outcome())
	}

	return err
}

// joinSeries makes the operation resume an unfinished one with the same task. If there is none, it begins a new series.
// A series is an operation together with all later runs that resume it. Each operation has a random ID, its Serial, and
// Series is the Serial of the first one. So the two differ only in an operation that resumes another.
func (op *operation) joinSeries(ctx context.Context) error {
	k, err := op.store.Get(ctx, rollout.UnfinishedKey)
	o := &op.rule.Order
	op.unfinished = rollout.VerifyUnfinished(op.requiredKeys, k.Value)
	op.supersedes = op.unfinished.Task.Verb == rollout.ApplySettings && o.Task.Verb == rollout.ApplySettings
	if !op.unfinished.IsResumedBy(o.Task, op.status.Cluster, time.Now()) {
		op.unfinished = rollout.Unfinished{Cluster: o.Cluster, Series: o.Serial, Task: o.Task, Since: time.Now().UTC().Truncate(time.Second)}
		for _, m := range op.status.Cluster.Members {
			op.unfinished.Members = append(op.unfinished.Members, m.ID)
		}
	} else if !op.rule.CheckOnly {
		since := op.unfinished.Since.Local()
		form := advice.Form{Effect: "Resuming the unfinished run of " + since.Format("Jan 2 15:04") + "."}
		logrole.Message.WithForm(op.log, form).Infof("resuming the unfinished rolling operation of %s: "+
			"hosts that are already done are skipped, unless something has changed on them",
			since.Format(time.DateTime))
	}

	o.Series = op.unfinished.Series
	return err
}

func (op *operation) run(ctx context.Context) error {
	began := time.Now()
	for requestedAt := began; ; {
		before := op.rule.Report(op.rule.Order.Permit.Member)
		op.rule = op.rule.Update(op.poll(ctx))
		op.logProgress()

		step := op.rule.Next()
		op.warnOfLock(step.RestartLock)
		lost := op.ownership.lostError()
		switch {
		case ctx.Err() != nil:
			return op.interrupted()
		case lost != nil:
			// The Order had no heartbeat for too long, and another command has taken its key.
			return lost
		case step.Stop != nil:
			return errorOf(*step.Stop).Resumable()
		case step.Done:
			return op.finish(ctx)
		case step.Permit.Member != 0:
			if err := op.grantPermit(ctx, step.Permit); err != nil {
				return err
			}
			requestedAt = time.Now()
		case op.rule.OwesHeartbeat(before):
			// The acting host stops etcd only after a new heartbeat, so do not let it wait for the periodic one.
			op.ownership.replaceOrder(ctx, op.rule.Order)
		}

		longWait := ""
		if time.Since(began) > usualAnswerTime {
			longWait = step.WaitingFor
		}
		op.logWait(longWait)
		op.showProgress(cmp.Or(longWait, lockWait(step)))
		sleep.For(ctx, pollPause(time.Since(requestedAt)))
	}
}

// poll reads the reports, and then the cluster status if a decision may depend on it.
func (op *operation) poll(ctx context.Context) rollout.Poll {
	values, err := readValues(ctx, op.store)
	seen := rollout.Poll{Status: op.status, Reports: rollout.VerifyReports(op.requiredKeys, op.rule.Order, values)}

	hostIsActing := seen.Reports[op.rule.Order.Permit.Member].State == rollout.Acting
	outdated := !maps.Equal(seen.Reports, op.reports) || time.Since(op.observedAt) > maxStatusAge
	if outdated && !hostIsActing {
		var observeErr error
		seen.Status, observeErr = op.observe(ctx)
		err = errors.Join(err, observeErr)
		op.observedAt = time.Now()
	}

	hasQuorum := err == nil && seen.Status.Quorum && seen.Status.Cluster.ID == op.baseOrder.Cluster
	if hasQuorum {
		op.status = seen.Status
		op.reports = seen.Reports
	} else {
		// If this host's own etcd fails to start in a cluster of one or two, no report can be written. The reason is
		// still in the record on this disk.
		seen.Status = joiner.Status{}
		seen.OwnRecord = op.disk.Read()
		op.reports = nil
	}

	seen.Elapsed = time.Since(op.polledAt)
	op.polledAt = time.Now()
	return seen
}

func (op *operation) grantPermit(ctx context.Context, permit rollout.Permit) error {
	if err := op.Guard(ctx, op.rule.Order.Task); err != nil {
		return err
	}

	// Before the first host acts, store what lets the next command resume if this one is interrupted or killed.
	if op.rule.Order.Permit.Member == 0 {
		if err := op.store.Put(ctx, etcdapi.Key{Name: rollout.UnfinishedKey, Value: op.unfinished.Sign(op.ownership.keys.Sign)}); err != nil {
			return temporaryByDefault(err)
		}
	}

	op.rule = op.rule.Grant(permit)
	op.polledAt = time.Now()
	op.ownership.replaceOrder(ctx, op.rule.Order)

	// A host that has missed or abandoned its permit gets another one, which continues the same step.
	if _, hadPermit := op.stepBegan[permit.Member]; !hadPermit {
		m, _ := op.rule.ActiveMember()
		op.stepBegan[permit.Member] = time.Now()
		logrole.Detail.In(op.log).Infof("asking %s to %s", rollout.Name(m), op.rule.Order.Task)
	}

	return nil
}

// finish deletes the record of the unfinished operation. Otherwise the next command with the same task would skip all
// hosts.
func (op *operation) finish(ctx context.Context) error {
	hasRecord := op.rule.Order.Permit.Member != 0 || op.rule.Order.Series != op.rule.Order.Serial || op.supersedes
	if op.rule.CheckOnly || !hasRecord {
		return nil
	}

	err := op.store.Delete(ctx, rollout.UnfinishedKey)
	for end := time.Now().Add(rollout.OrderTTL); err != nil && ctx.Err() == nil && time.Now().Before(end); {
		sleep.For(ctx, pollInterval)
		err = op.store.Delete(ctx, rollout.UnfinishedKey)
	}

	if err != nil {
		return exit.NotNow(fmt.Errorf("all hosts are done, but that could not be recorded: %w", err)).
			WithHintf("run this command again").Resumable()
	}

	return nil
}

func (op *operation) interrupted() error {
	text := "no host is in the middle of its step, and no further host will begin"
	if m, isActive := op.rule.ActiveMember(); isActive {
		text = rollout.Name(m) + " finishes its step only if it has already stopped its etcd, and no further host will begin"
	}
	return exit.NotNow(errors.New("interrupted: " + text)).WithHintf("to resume, run this command again").
		WithForm(advice.Form{Verdict: "Interrupted", Cause: format.Capitalize(text) + "."}).Resumable()
}

// logProgress logs each new state of a host.
func (op *operation) logProgress() {
	for _, m := range rollout.Sequence(op.status) {
		r := op.rule.Report(m.ID)
		op.warnOfHost(m, r.Warning)
		if r.State == op.loggedStates[m.ID] {
			continue
		}

		op.loggedStates[m.ID] = r.State
		switch r.State {
		case rollout.Ready:
			logrole.Detail.In(op.log).Infof("%s is ready to %s", rollout.Name(m), op.rule.Order.Task)
		case rollout.Unchanged:
			logrole.Detail.In(op.log).Infof("%s has nothing to do", rollout.Name(m))
		case rollout.Unable:
			logrole.Detail.In(op.log).Warnf("%s cannot %s: %s", rollout.Name(m), op.rule.Order.Task, format.Printable(r.Why))
		case rollout.Done:
			op.stepEnded[m.ID] = time.Now()
			logrole.Detail.In(op.log).Infof("%s is done", rollout.Name(m))
		}
	}
}

// warnOfHost passes on the warning of a host's check, once in a session.
func (s *Session) warnOfHost(m joiner.Member, text string) {
	warning := rollout.Name(m) + ": " + format.Printable(text)
	if text != "" && !slices.Contains(s.result.HostWarnings, warning) {
		s.result.HostWarnings = append(s.result.HostWarnings, warning)
		s.log.Warn(warning)
	}
}

// dryRun checks what this host can check by itself, and adds the planned sequence of the hosts to the result.
func (op *operation) dryRun(ctx context.Context) error {
	t := op.rule.Order.Task
	if stop := rollout.CheckMembers(op.status); stop != nil && t.NeedsAllMembers() {
		return stopError(stop)
	}

	due := true
	if op.OwnHandler != nil {
		var err error
		if due, err = op.OwnHandler.Check(ctx, t); err != nil {
			return exit.Refused(fmt.Errorf("this host cannot %s: %w", t, err))
		}
	}

	if op.rule.CheckOnly {
		return nil
	}

	op.result.Orders = append(op.result.Orders, op.plannedOutcome(due))

	if err := op.Guard(ctx, t); err != nil {
		return err
	}

	lock := rollout.CheckLock(op.status, t)
	if t.IfChanged && !due { // possibly no host needs the lock
		op.warnOfLock(lock)
		return nil
	}

	return stopError(lock)
}

// plannedOutcome lists the hosts in the sequence in which they would act. due is the result of this host's check.
func (op *operation) plannedOutcome(due bool) Outcome {
	t := op.rule.Order.Task
	outcome := Outcome{Task: t}
	for _, m := range rollout.Sequence(op.status) {
		h := HostOutcome{ID: m.ID, Name: m.Name, State: Planned, isLeader: m.ID == op.status.Cluster.Leader}
		outcome.addresses = outcome.addresses.With(m.Name, m.PeerURLs)
		switch {
		case !op.status.IsHealthy(m):
			h.State = Skipped
		case !op.rule.HasHostInfo[m.ID]:
			h.Text = rollout.NoHostInfo
		case m.ID == op.status.Self && !due:
			h.State = rollout.Unchanged
		case t.IfChanged && m.ID != op.status.Self:
			h.Text = "if it has changed"
		}
		outcome.Hosts = append(outcome.Hosts, h)
	}

	return outcome
}
