package rolloutexec

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// observeTime is how old the status may be while no report changes. An observation costs a log entry.
const observeTime = time.Second

// carrying is one order of a session.
type carrying struct {
	*Session
	rule       rollout.Command
	require    rollout.Keys
	unfinished rollout.Unfinished // what to leave behind from the first turn on

	reports          map[joiner.ID]rollout.Report // of the last read
	looked, observed time.Time
	logged           map[joiner.ID]rollout.State
	began, ended     map[joiner.ID]time.Time // the turns
}

func (s *Session) give(ctx context.Context, t rollout.Task, agreeOnly bool) error {
	t.Outage = s.Yes
	if err := t.Validate(); err != nil {
		return exit.Usagef("%w", err)
	}
	c := &carrying{Session: s, require: s.keys().Require, looked: time.Now(),
		logged: map[joiner.ID]rollout.State{}, began: map[joiner.ID]time.Time{}, ended: map[joiner.ID]time.Time{}}
	c.rule = rollout.Command{Order: s.head, AgreeOnly: agreeOnly, Timeout: s.timeout, Noted: s.noted(ctx)}
	c.rule.Order.Task, c.rule.Order.Serial = t, rand.Text()
	if err := c.joinSeries(ctx); err != nil {
		return classified(err)
	}
	if s.DryRun {
		return c.rehearse(ctx)
	}
	if !agreeOnly && !t.IfChanged {
		if err := s.Guard(ctx, t); err != nil {
			return err
		}
	}
	s.waits = ""
	s.claim.announce(ctx, c.rule.Order)
	err := c.run(ctx)
	if !agreeOnly || err != nil {
		s.result.Orders = append(s.result.Orders, c.outcome())
	}
	return err
}

// joinSeries makes the order continue an unfinished one with the same task, or begin a series.
func (c *carrying) joinSeries(ctx context.Context) error {
	k, err := c.store.Get(ctx, rollout.UnfinishedKey)
	o := &c.rule.Order
	c.unfinished = rollout.OpenUnfinished(c.require, k.Value)
	if !c.unfinished.ContinuedBy(o.Task, c.status.Cluster, time.Now()) {
		c.unfinished = rollout.Unfinished{Cluster: o.Cluster, Series: o.Serial, Task: o.Task, Since: time.Now().UTC().Truncate(time.Second)}
		for _, m := range c.status.Cluster.Members {
			c.unfinished.Members = append(c.unfinished.Members, m.ID)
		}
	} else if !c.rule.AgreeOnly {
		c.log.Infof("resuming the unfinished rolling operation of %s: hosts that are already done are skipped, unless something has changed on them", c.unfinished.Since.Local().Format(time.DateTime))
	}
	o.Series = c.unfinished.Series
	return err
}

func (c *carrying) run(ctx context.Context) error {
	for {
		before := c.rule.Report(c.rule.Order.Turn.Member)
		c.rule = c.rule.Note(c.look(ctx))
		c.logProgress()
		step := c.rule.Next()
		c.warnOfLock(step.Locked)
		switch lost := c.claim.check(); {
		case ctx.Err() != nil:
			return c.interrupted()
		case lost != nil:
			return lost
		case step.Stop != nil:
			return stopped(step.Stop)
		case step.Done:
			return c.finish(ctx)
		case step.Turn.Member != 0:
			if err := c.giveTurn(ctx, step.Turn); err != nil {
				return err
			}
		case c.rule.OwesHeartbeat(before):
			c.claim.announce(ctx, c.rule.Order)
		}
		c.waitFor(step.Waits)
		sleep.For(ctx, pollTime)
	}
}

// look reads the reports, and then the status if a decision may depend on it.
func (c *carrying) look(ctx context.Context) rollout.Seen {
	values, err := readValues(ctx, c.store)
	seen := rollout.Seen{Status: c.status, Reports: rollout.OpenReports(c.require, c.rule.Order, values)}
	acts := seen.Reports[c.rule.Order.Turn.Member].State == rollout.Acting
	outdated := !maps.Equal(seen.Reports, c.reports) || time.Since(c.observed) > observeTime
	if outdated && !acts {
		var failed error
		seen.Status, failed = c.observe(ctx)
		err = errors.Join(err, failed)
		c.observed = time.Now()
	}
	answers := err == nil && seen.Status.Quorum && seen.Status.Cluster.ID == c.head.Cluster
	if answers {
		c.status, c.reports = seen.Status, seen.Reports
	} else {
		seen.Status, seen.Own, c.reports = joiner.Status{}, c.disk.Read(), nil
	}
	seen.Passed, c.looked = time.Since(c.looked), time.Now()
	return seen
}

func (c *carrying) giveTurn(ctx context.Context, turn rollout.Turn) error {
	if err := c.Guard(ctx, c.rule.Order.Task); err != nil {
		return err
	}
	if c.rule.Order.Turn.Member == 0 {
		if err := c.store.Put(ctx, etcdapi.Key{Name: rollout.UnfinishedKey, Value: c.unfinished.Seal(c.claim.keys.Sign)}); err != nil {
			return classified(err)
		}
	}
	c.rule, c.looked = c.rule.Give(turn), time.Now()
	c.claim.announce(ctx, c.rule.Order)
	if _, again := c.began[turn.Member]; !again {
		m, _ := c.rule.UnderWay()
		c.began[turn.Member] = time.Now()
		c.log.Infof("asking %s to %s", rollout.Name(m), c.rule.Order.Task)
	}
	return nil
}

// finish forgets the unfinished order, or the next command with this task would do nothing.
func (c *carrying) finish(ctx context.Context) error {
	leftBehind := c.rule.Order.Turn.Member != 0 || c.rule.Order.Series != c.rule.Order.Serial
	if c.rule.AgreeOnly || !leftBehind {
		return nil
	}
	err := c.store.Delete(ctx, rollout.UnfinishedKey)
	for end := time.Now().Add(rollout.LapseTime); err != nil && ctx.Err() == nil && time.Now().Before(end); {
		sleep.For(ctx, pollTime)
		err = c.store.Delete(ctx, rollout.UnfinishedKey)
	}
	if err != nil {
		return exit.NotNow(fmt.Errorf("all hosts are done, but that could not be recorded: %w; what to do: run this command again", err))
	}
	return nil
}

func (c *carrying) interrupted() error {
	text := "no host is in the middle of its step, and no further host will begin"
	if m, open := c.rule.UnderWay(); open {
		text = rollout.Name(m) + " finishes its step only if it has already stopped its etcd, and no further host will begin"
	}
	return exit.NotNow(errors.New("interrupted: " + text + "; what to do: to resume, run this command again"))
}

// logProgress logs each new state of a host.
func (c *carrying) logProgress() {
	for _, m := range rollout.Sequence(c.status) {
		r := c.rule.Report(m.ID)
		if r.State == c.logged[m.ID] {
			continue
		}
		c.logged[m.ID] = r.State
		switch r.State {
		case rollout.Ready:
			c.log.Infof("%s is ready to %s", rollout.Name(m), c.rule.Order.Task)
		case rollout.Unchanged:
			c.log.Infof("%s has nothing to do", rollout.Name(m))
		case rollout.Unable:
			c.log.Warnf("%s cannot %s: %s", rollout.Name(m), c.rule.Order.Task, format.Printable(r.Why))
		case rollout.Done:
			c.ended[m.ID] = time.Now()
			c.log.Infof("%s is done", rollout.Name(m))
		}
	}
}

// rehearse is the dry run: it checks what this host can see, and notes the sequence.
func (c *carrying) rehearse(ctx context.Context) error {
	t := c.rule.Order.Task
	if stop := rollout.Down(c.status); stop != nil {
		return stopped(stop)
	}
	due := true
	if c.Own != nil {
		var err error
		if due, err = c.Own.Check(ctx, t); err != nil {
			return exit.Refused(fmt.Errorf("this host cannot %s: %w", t, err))
		}
	}
	if c.rule.AgreeOnly {
		return nil
	}
	outcome := Outcome{Task: t}
	for _, m := range rollout.Sequence(c.status) {
		h := HostOutcome{ID: m.ID, Name: m.Name, State: Planned}
		switch {
		case !c.rule.Noted[m.ID]:
			h.Text = rollout.NoNote
		case m.ID == c.status.Self && !due:
			h.State = rollout.Unchanged
		case t.IfChanged && m.ID != c.status.Self:
			h.Text = "if it has changed"
		}
		outcome.Hosts = append(outcome.Hosts, h)
	}
	c.result.Orders = append(c.result.Orders, outcome)
	if err := c.Guard(ctx, t); err != nil {
		return err
	}
	lock := rollout.Locked(c.status, t)
	if t.IfChanged && !due { // it may be that no host needs the lock
		c.warnOfLock(lock)
		return nil
	}
	return stopped(lock)
}
