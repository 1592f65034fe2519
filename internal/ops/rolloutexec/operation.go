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

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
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
// A series is an operation together with all later runs that resume it.
func (c *operation) joinSeries(ctx context.Context) error {
	k, err := c.store.Get(ctx, rollout.UnfinishedKey)
	o := &c.rule.Order
	c.unfinished = rollout.VerifyUnfinished(c.requiredKeys, k.Value)
	c.supersedes = c.unfinished.Task.Verb == rollout.ApplySettings && o.Task.Verb == rollout.ApplySettings
	if !c.unfinished.IsResumedBy(o.Task, c.status.Cluster, time.Now()) {
		c.unfinished = rollout.Unfinished{Cluster: o.Cluster, Series: o.Serial, Task: o.Task, Since: time.Now().UTC().Truncate(time.Second)}
		for _, m := range c.status.Cluster.Members {
			c.unfinished.Members = append(c.unfinished.Members, m.ID)
		}
	} else if !c.rule.CheckOnly {
		logrole.Detail.In(c.log).Infof("resuming the unfinished rolling operation of %s: hosts that are already done are skipped, "+
			"unless something has changed on them", c.unfinished.Since.Local().Format(time.DateTime))
		c.console.Print(func(p *screen.Page) {
			p.Text("Resuming the unfinished run of " + c.unfinished.Since.Local().Format("Jan 2 15:04") + ".")
		})
	}

	o.Series = c.unfinished.Series
	return err
}

func (c *operation) run(ctx context.Context) error {
	began := time.Now()
	for requestedAt := began; ; {
		before := c.rule.Report(c.rule.Order.Permit.Member)
		c.rule = c.rule.Update(c.poll(ctx))
		c.logProgress()

		step := c.rule.Next()
		c.warnOfLock(step.RestartLock)
		lost := c.ownership.lostError()
		switch {
		case ctx.Err() != nil:
			return c.interrupted()
		case lost != nil:
			return lost
		case step.Stop != nil:
			return errorOf(*step.Stop).Resumable()
		case step.Done:
			return c.finish(ctx)
		case step.Permit.Member != 0:
			if err := c.grantPermit(ctx, step.Permit); err != nil {
				return err
			}
			requestedAt = time.Now()
		case c.rule.OwesHeartbeat(before):
			c.ownership.replaceOrder(ctx, c.rule.Order)
		}

		longWait := ""
		if time.Since(began) > usualAnswerTime {
			longWait = step.WaitingFor
		}
		c.logWait(longWait)
		c.showProgress(cmp.Or(longWait, lockWait(step)))
		sleep.For(ctx, pollPause(time.Since(requestedAt)))
	}
}

// poll reads the reports, and then the cluster status if a decision may depend on it.
func (c *operation) poll(ctx context.Context) rollout.Poll {
	values, err := readValues(ctx, c.store)
	seen := rollout.Poll{Status: c.status, Reports: rollout.VerifyReports(c.requiredKeys, c.rule.Order, values)}

	hostIsActing := seen.Reports[c.rule.Order.Permit.Member].State == rollout.Acting
	outdated := !maps.Equal(seen.Reports, c.reports) || time.Since(c.observedAt) > maxStatusAge
	if outdated && !hostIsActing {
		var observeErr error
		seen.Status, observeErr = c.observe(ctx)
		err = errors.Join(err, observeErr)
		c.observedAt = time.Now()
	}

	hasQuorum := err == nil && seen.Status.Quorum && seen.Status.Cluster.ID == c.baseOrder.Cluster
	if hasQuorum {
		c.status = seen.Status
		c.reports = seen.Reports
	} else {
		seen.Status = joiner.Status{}
		seen.OwnRecord = c.disk.Read()
		c.reports = nil
	}

	seen.Elapsed = time.Since(c.polledAt)
	c.polledAt = time.Now()
	return seen
}

func (c *operation) grantPermit(ctx context.Context, permit rollout.Permit) error {
	if err := c.Guard(ctx, c.rule.Order.Task); err != nil {
		return err
	}

	if c.rule.Order.Permit.Member == 0 {
		if err := c.store.Put(ctx, etcdapi.Key{Name: rollout.UnfinishedKey, Value: c.unfinished.Sign(c.ownership.keys.Sign)}); err != nil {
			return temporaryByDefault(err)
		}
	}

	c.rule = c.rule.Grant(permit)
	c.polledAt = time.Now()
	c.ownership.replaceOrder(ctx, c.rule.Order)

	if _, hadPermit := c.stepBegan[permit.Member]; !hadPermit {
		m, _ := c.rule.ActiveMember()
		c.stepBegan[permit.Member] = time.Now()
		logrole.Detail.In(c.log).Infof("asking %s to %s", rollout.Name(m), c.rule.Order.Task)
	}

	return nil
}

// finish deletes the record of the unfinished operation. Otherwise the next command with the same task would skip all
// hosts.
func (c *operation) finish(ctx context.Context) error {
	hasRecord := c.rule.Order.Permit.Member != 0 || c.rule.Order.Series != c.rule.Order.Serial || c.supersedes
	if c.rule.CheckOnly || !hasRecord {
		return nil
	}

	err := c.store.Delete(ctx, rollout.UnfinishedKey)
	for end := time.Now().Add(rollout.OrderTTL); err != nil && ctx.Err() == nil && time.Now().Before(end); {
		sleep.For(ctx, pollInterval)
		err = c.store.Delete(ctx, rollout.UnfinishedKey)
	}

	if err != nil {
		return exit.NotNow(fmt.Errorf("all hosts are done, but that could not be recorded: %w", err)).
			WithHintf("run this command again").Resumable()
	}

	return nil
}

func (c *operation) interrupted() error {
	text := "no host is in the middle of its step, and no further host will begin"
	if m, isActive := c.rule.ActiveMember(); isActive {
		text = rollout.Name(m) + " finishes its step only if it has already stopped its etcd, and no further host will begin"
	}
	return exit.NotNow(errors.New("interrupted: " + text)).WithHintf("to resume, run this command again").
		WithForm(advice.Form{Verdict: "Interrupted", Cause: format.Capitalize(text) + "."}).Resumable()
}

// logProgress logs each new state of a host.
func (c *operation) logProgress() {
	for _, m := range rollout.Sequence(c.status) {
		r := c.rule.Report(m.ID)
		c.warnOfHost(m, r.Warning)
		if r.State == c.loggedStates[m.ID] {
			continue
		}

		c.loggedStates[m.ID] = r.State
		switch r.State {
		case rollout.Ready:
			logrole.Detail.In(c.log).Infof("%s is ready to %s", rollout.Name(m), c.rule.Order.Task)
		case rollout.Unchanged:
			logrole.Detail.In(c.log).Infof("%s has nothing to do", rollout.Name(m))
		case rollout.Unable:
			logrole.Detail.In(c.log).Warnf("%s cannot %s: %s", rollout.Name(m), c.rule.Order.Task, format.Printable(r.Why))
		case rollout.Done:
			c.stepEnded[m.ID] = time.Now()
			logrole.Detail.In(c.log).Infof("%s is done", rollout.Name(m))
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
func (c *operation) dryRun(ctx context.Context) error {
	t := c.rule.Order.Task
	if stop := rollout.CheckMembers(c.status); stop != nil && t.NeedsAllMembers() {
		return stopError(stop)
	}

	due := true
	if c.OwnHandler != nil {
		var err error
		if due, err = c.OwnHandler.Check(ctx, t); err != nil {
			return exit.Refused(fmt.Errorf("this host cannot %s: %w", t, err))
		}
	}

	if c.rule.CheckOnly {
		return nil
	}

	c.result.Orders = append(c.result.Orders, c.plannedOutcome(due))

	if err := c.Guard(ctx, t); err != nil {
		return err
	}

	lock := rollout.CheckLock(c.status, t)
	if t.IfChanged && !due { // possibly no host needs the lock
		c.warnOfLock(lock)
		return nil
	}

	return stopError(lock)
}

// plannedOutcome lists the hosts in the sequence in which they would act. due is the result of this host's check.
func (c *operation) plannedOutcome(due bool) Outcome {
	t := c.rule.Order.Task
	outcome := Outcome{Task: t}
	for _, m := range rollout.Sequence(c.status) {
		h := HostOutcome{ID: m.ID, Name: m.Name, State: Planned, isLeader: m.ID == c.status.Cluster.Leader}
		outcome.addresses = outcome.addresses.With(m.Name, m.PeerURLs)
		switch {
		case !c.status.Takes(m):
			h.State = Skipped
		case !c.rule.HasHostInfo[m.ID]:
			h.Text = rollout.NoHostInfo
		case m.ID == c.status.Self && !due:
			h.State = rollout.Unchanged
		case t.IfChanged && m.ID != c.status.Self:
			h.Text = "if it has changed"
		}
		outcome.Hosts = append(outcome.Hosts, h)
	}

	return outcome
}
