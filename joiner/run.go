package joiner

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// World connects Run to the disk, the network and the log.
type World interface {
	// Observe returns a new observation. It limits its own duration and obeys ctx. An
	// unreachable server is part of the observation. An error means that no observation
	// is possible.
	Observe(ctx context.Context) (Observation, error)
	// Do executes one step. It must be safe to call for a step that has already been
	// done. An error is retried until the time is up, unless it is a *Refusal. A claim adds
	// the lease and the revision to the intent of the plan, if the cluster tells them.
	Do(ctx context.Context, plan Plan) error
	// Decided receives each decision with all that it rests on, before Report and Do.
	Decided(d Decision)
	// Report receives every decision, including the repeated ones of a wait.
	Report(plan Plan)
	// Wait waits for d, or less if something may have changed. It reports whether time is
	// left.
	Wait(ctx context.Context, d time.Duration) bool
}

// Refusal is an error that a retry cannot fix, such as a directory that is not
// writable.
type Refusal struct {
	Err  error
	Hint string
	// HintFlags has the flags of elastic-etcd that Hint names, without their dash and separated by
	// spaces. They become the HintFlags of the plan.
	HintFlags string
}

func (r *Refusal) Error() string { return r.Err.Error() }

// Unwrap returns the cause.
func (r *Refusal) Unwrap() error { return r.Err }

// Run observes, decides and executes one step at a time, until a plan is final or ctx
// ends. It returns the last plan, whose Exit is the exit code.
func Run(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, o, err := loop(ctx, &p, w, RulesJoin, Plan.Final)
	if plan.Reason != ResumeRunning && plan.Reason != DataInUse { // else the intent is that of another run, such as hold
		p.Releases = plan.Step == StepEmit && o.Disk.State == DiskData // its etcd has stopped, so a hold is over
		abandonIntent(ctx, p, plan, o, w)
	}
	return plan, err
}

// RunPromotion is Run for a host whose etcd has started. It ends when this host's
// member is a voter.
func RunPromotion(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, _, err := loop(ctx, &p, w, RulesPromote, Plan.Final)
	return plan, err
}

// RunLeave is Run for a host that leaves its cluster.
func RunLeave(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, o, err := loop(ctx, &p, w, RulesLeave, Plan.Final)
	abandonIntent(ctx, p, plan, o, w)
	return plan, err
}

// RunEvict is Run for the removal of dead members that no host replaces.
func RunEvict(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, o, err := loop(ctx, &p, w, RulesEvict, Plan.Final)
	abandonIntent(ctx, p, plan, o, w)
	return plan, err
}

// RunHold is Run for a host whose etcd stops for a while. The intent and the record of the
// hold stay: the next start of etcd by elastic-etcd releases them. A run that fails leaves the record
// of an earlier one, whose caller may still stop etcd.
func RunHold(ctx context.Context, p Policy, w World) (Plan, error) {
	claimed := false
	plan, o, err := loop(ctx, &p, w, RulesHold, func(plan Plan) bool {
		claimed = claimed || plan.Reason == IntentClaim
		return plan.Final()
	})
	if plan.Step != StepDone {
		p.Releases = claimed
		abandonIntent(ctx, p, plan, o, w)
	}
	return plan, err
}

// RunRepair is Run for a host whose data is to be archived. It does not change the
// membership, so it needs no intent.
func RunRepair(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, _, err := loop(ctx, &p, w, RulesRepair, Plan.Final)
	return plan, err
}

// RunRestore is Run for a host that founds a cluster from a snapshot.
func RunRestore(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, _, err := loop(ctx, &p, w, RulesRestore, Plan.Final)
	return plan, err
}

// lastLook limits the cleanup after the time of a run is up.
const lastLook = 10 * time.Second

// abandonIntent deletes an intent that this host no longer needs. If this fails, the
// intent expires. It observes again first, as the last step may have succeeded without
// an answer, including the add of this host.
func abandonIntent(ctx context.Context, p Policy, plan Plan, o Observation, w World) {
	if o.abandonPlan(p) == nil && !plan.unconfirmed {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastLook)
	defer cancel()
	var last Step
	for { // the intent first, then the join record
		o, err := w.Observe(ctx)
		if err != nil || ctx.Err() != nil {
			return
		}
		end := o.abandonPlan(p)
		if end == nil || end.Step == last {
			return
		}
		last = end.Step
		w.Report(*end)
		_ = w.Do(ctx, *end)
	}
}

// electionGrace is how long a rehearsal waits for a quorum or for the leader's
// progress. After the death of a leader, a cluster has no quorum until the election is
// over. etcd's default election timeout is 1 s, and 5 s is common over slow links.
const electionGrace = 10 * time.Second

// Rehearse predicts the steps of Run without any change. It collects the evidence for
// the decision first. It waits for an election, but not for other hosts or operators.
func Rehearse(ctx context.Context, p Policy, w World) ([]Plan, Observation, error) {
	return RulesJoin.rehearse(ctx, p, w)
}

// RehearseEvict is Rehearse for RunEvict.
func RehearseEvict(ctx context.Context, p Policy, w World) ([]Plan, error) {
	plans, _, err := RulesEvict.rehearse(ctx, p, w)
	return plans, err
}

func (r Rules) rehearse(ctx context.Context, p Policy, w World) ([]Plan, Observation, error) {
	start, settled := time.Now(), p
	plan, o, err := loop(ctx, &settled, onlyReading{w}, r, func(plan Plan) bool {
		return plan.Step != StepWatch && !(plan.outlook == passing && time.Since(start) < electionGrace)
	})
	if err != nil || plan.Final() || plan.Step == StepWatch {
		return []Plan{plan}, o, err
	}
	return r.foresee(p, o), o, nil
}

// mostSteps stops a faulty rule that loops, and a server that confirms steps and does not take
// them. Real sequences are much shorter.
const mostSteps = 64

// loop runs until done returns true or the time is up. p becomes the settled policy.
func loop(ctx context.Context, p *Policy, w World, r Rules, done func(Plan) bool) (plan Plan, o Observation, err error) {
	var pace pacer
	var cause *Cause
	var last Step          // a repeated step without any effect must not spin
	var known *Observation // after a step whose whole effect is known
	var past memory
	start := time.Now()
	looked := start
	for steps := 0; ; {
		if known == nil {
			looked = time.Now()
		}
		seen, err := observe(ctx, w, known)
		if ctx.Err() != nil {
			if plan.Step == "" {
				return unseen(seen), o, nil
			}
			return timeUp(plan, cause), o, nil // an interrupted observation is no evidence
		}
		if err != nil {
			return orRefuse("cannot observe this host", err), o, unlessRefusal(err)
		}
		o, *p = seen, past.settle(r, *p, seen)
		o.Elapsed = Duration(time.Since(start))
		past.note(*p, &o, Duration(looked.Sub(start)))
		plan = r.Decide(*p, o)
		if known != nil && last == StepRemove && plan.Step == StepRemove {
			known = nil // the next member may have come back meanwhile
			continue
		}
		decision := Decision{r, *p, o, plan}
		w.Decided(decision)
		keepSilences(ctx, w, decision)
		plan.Cause = cause
		if done(plan) {
			return plan, o, nil
		}
		w.Report(plan)
		if plan.Step.Changes() {
			if err = w.Do(ctx, plan); isRefusal(err) {
				return orRefuse(string(plan.Step), err), o, nil
			}
			if cause = causeOf(plan, err); plan.Step == StepAdd {
				past.of(plan.Cluster).added = true
			}
			again := plan.Step == last
			steps++
			if last = plan.Step; cause == nil && !again && steps < mostSteps {
				pace, known = pacer{}, o.knownAfter(*p, plan, time.Since(looked))
				continue
			}
		}
		known = nil
		if !w.Wait(ctx, pace.next(plan, o.untilVerdict(*p))) {
			return timeUp(plan, cause), o, nil
		}
	}
}

func observe(ctx context.Context, w World, known *Observation) (Observation, error) {
	if known != nil {
		return *known, nil
	}
	return w.Observe(ctx)
}

// stillFresh is how old an observation may be to decide on it again.
const stillFresh = 2 * time.Second

// knownAfter returns the observation after a step whose whole effect is known, or nil if
// the cluster must be observed again. That is so for a host with data, which moves only on
// the word of members. It is also so after an add: etcd may start only when the members
// know of it.
func (o Observation) knownAfter(p Policy, plan Plan, age time.Duration) *Observation {
	claimed := plan.Step == StepClaim && plan.Intent.Lease != 0 && plan.Intent.Revision != 0
	known := claimed || plan.Step == StepRemove || plan.Step == StepForget
	if !known || o.Disk.State != DiskFresh || age > stillFresh {
		return nil
	}
	after := o.after(p, plan)
	return &after
}

// unseen returns the plan of a run that ended during its first observation. It names
// the sources that had not answered.
func unseen(o Observation) Plan {
	text := "the timeout expired before the first observation was complete"
	if why := o.unanswered(); len(why) > 0 {
		text += ": " + strings.Join(why, "; ")
	} else {
		text += o.failure()
	}
	return *watch(text).withHint(advise("allow more time (%s), or check why the sources of members do not answer", flagTimeout))
}

// unanswered quotes the sources that failed.
func (o Observation) unanswered() []string {
	var why []string
	if d := o.Discovery.failure(); d != "" {
		why = append(why, d)
	}
	for _, h := range o.Hints {
		if h.Error != "" {
			why = append(why, SourceName(h.Source)+": "+h.Error)
		}
	}
	if o.EtcdLate != "" {
		why = append(why, o.EtcdLate)
	}
	return why
}

// orRefuse returns the refusal for an error that a retry cannot fix.
func orRefuse(doing string, err error) Plan {
	hint := advice{}
	if r := (*Refusal)(nil); errors.As(err, &r) {
		hint = advice{r.Hint, r.HintFlags}
	}
	plan := refuse(StepFailed, fmt.Sprintf("%s: %v", doing, err), hint)
	plan.unconfirmed = true
	return *plan
}

// isRefusal reports whether err is a *Refusal.
func isRefusal(err error) bool {
	r := (*Refusal)(nil)
	return errors.As(err, &r)
}

// unlessRefusal returns err, or nil if it is a *Refusal.
func unlessRefusal(err error) error {
	if isRefusal(err) {
		return nil
	}
	return err
}

func causeOf(plan Plan, err error) *Cause {
	if err == nil {
		return nil
	}
	return &Cause{Step: plan.Step, Error: err.Error()}
}

// timeUp returns the last plan of a run that was interrupted or ran out of time. A
// change without a confirmed effect is a failure.
func timeUp(plan Plan, cause *Cause) Plan {
	if !plan.Step.Changes() {
		return plan
	}
	why := "its effect was not confirmed"
	if cause != nil {
		why = cause.Error
	}
	failed := wait(StepFailed, fmt.Sprintf("the run ended before step %s was done: %s", plan.Step, why), "try again")
	failed.unconfirmed = true
	return *failed
}

// Settle sets an unknown size to the member count at the first observation. Otherwise
// the cluster would look full after a removal.
func (p Policy) Settle(o Observation) Policy {
	if p.Size >= 0 || o.Discovery.Size > 0 {
		return p
	}
	c, several := o.ours()
	if c == nil || several {
		return p
	}
	if o.Discovery.Error != "" && c.NoIntent == "" { // it may return the size later, or the join record has it
		return p
	}
	if _, known := knownSize(p, o, *c); !known {
		p.Size, p.Settled = len(c.Members), true
	}
	return p
}

// pacer increases the pause between observations to one second, and to five seconds on
// a standby host, which may wait for months.
type pacer struct{ last time.Duration }

const (
	shortestPause = 50 * time.Millisecond
	overshoot     = 5 * time.Millisecond // the shortest pause before a verdict
	longestPause  = time.Second
	standbyPause  = 5 * time.Second
)

// next returns the next pause. It ends early when a verdict is due. Zero means that none is.
func (p *pacer) next(plan Plan, due Duration) time.Duration {
	longest := longestPause
	if plan.outlook == lasting {
		longest = standbyPause
	}
	p.last = min(max(p.last*3/2, shortestPause), longest)
	if due > 0 {
		return min(p.last, max(time.Duration(due), overshoot))
	}
	return p.last
}
