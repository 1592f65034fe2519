package joiner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// World connects Run to the disk, the network and the log.
type World interface {
	// Observe returns a new observation. It limits its own duration and returns when ctx is done. An unreachable
	// server is part of the observation. An error means that no observation is possible.
	Observe(ctx context.Context) (Observation, error)
	// Do executes one step. It must be safe to call for a step that has already been done. After an error the step
	// is retried until the timeout, unless the error is a *Refusal. For StepClaim, Do stores the lease and the
	// revision in plan.Lock, if the cluster reports them.
	Do(ctx context.Context, plan Plan) error
	// Decided receives each decision with all of its input, before Report and Do.
	Decided(d Decision)
	// Report receives every decision, including the repeated ones of a wait.
	Report(plan Plan)
	// Wait waits for d, or less if something may have changed. It reports whether time is
	// left.
	Wait(ctx context.Context, d time.Duration) bool
}

// preparer is a World whose host needs something from the cluster before it can join, such as a certificate that the
// members accept. That cannot be a step, because the decision depends on the result. A dry run does not prepare.
type preparer interface {
	// PrepareToJoin follows each observation that leads to a decision. It may write to the host, and returns the
	// observation with the facts that depend on that.
	PrepareToJoin(ctx context.Context, o Observation) (Observation, error)
}

// outdatedError is an error from PrepareToJoin or Do which says that the policy no longer holds, because the host has
// just fetched other settings from the cluster. Run then returns the zero Plan. It keeps the membership lock, because
// the caller is about to run again with a new policy.
type outdatedError interface {
	error
	OutdatesPolicy()
}

func isOutdated(err error) bool {
	_, is := errors.AsType[outdatedError](err)
	return is
}

// Refusal is an error that a retry cannot fix, such as a directory that is not
// writable.
type Refusal struct {
	Err  error
	Hint string
	// HintFlags lists the flags of elastic-etcd that Hint mentions, without dashes and separated by spaces.
	HintFlags string
}

func (r *Refusal) Error() string { return r.Err.Error() }

// Unwrap returns the cause.
func (r *Refusal) Unwrap() error { return r.Err }

// Run observes, decides and executes one step at a time, until a plan is final or ctx
// ends. It returns the last plan, whose Exit is the exit code.
func Run(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, o, err := loop(ctx, &p, w, RulesJoin, Plan.Final)
	if plan.Step == "" { // see outdatedError
		return plan, err
	}

	if plan.Reason != ResumeRunning && plan.Reason != DataInUse { // otherwise the lock belongs to another run, such as hold
		p.Releases = plan.Step == StepEmit && o.Disk.State == DiskData // its etcd has stopped, so the restart lock has served its purpose
		releaseUnusedLock(ctx, p, plan, o, w)
	}
	return plan, err
}

// RunPromotion is like Run, but for a host whose etcd has started. It returns when this host's member is a voter.
func RunPromotion(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, _, err := loop(ctx, &p, w, RulesPromote, Plan.Final)
	return plan, err
}

// RunLeave is like Run, but for a host that leaves its cluster.
func RunLeave(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, o, err := loop(ctx, &p, w, RulesLeave, Plan.Final)
	releaseUnusedLock(ctx, p, plan, o, w)
	return plan, err
}

// RunEvict is like Run, but removes dead members that no host replaces.
func RunEvict(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, o, err := loop(ctx, &p, w, RulesEvict, Plan.Final)
	releaseUnusedLock(ctx, p, plan, o, w)
	return plan, err
}

// RunHold is like Run, but takes the restart lock for a host whose etcd is about to stop temporarily. The lock and
// its record stay in place until elastic-etcd next starts etcd. A failed run does not delete the record of an
// earlier run, whose caller may still stop etcd.
func RunHold(ctx context.Context, p Policy, w World) (Plan, error) {
	claimed := false
	plan, o, err := loop(ctx, &p, w, RulesHold, func(plan Plan) bool {
		claimed = claimed || plan.Reason == LockClaim
		return plan.Final()
	})
	if plan.Step != StepDone {
		p.Releases = claimed
		releaseUnusedLock(ctx, p, plan, o, w)
	}
	return plan, err
}

// RunRepair is like Run, but for a host whose data is to be archived. It does not change the membership, so it
// takes no lock.
func RunRepair(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, _, err := loop(ctx, &p, w, RulesRepair, Plan.Final)
	return plan, err
}

// CheckRepair is RunRepair up to its first change. Without Policy.Consents, it waits only for an election.
func CheckRepair(ctx context.Context, p Policy, w World) (Plan, error) {
	began := time.Now()
	plan, _, err := loop(ctx, &p, w, RulesRepair, func(plan Plan) bool {
		isOverdue := !p.Consents && plan.Step == StepWait && time.Since(began) > electionGrace
		return plan.Final() || plan.Step == StepArchive || isOverdue
	})
	return plan, err
}

// RunRestore is like Run, but for a host that creates a new cluster from a snapshot.
func RunRestore(ctx context.Context, p Policy, w World) (Plan, error) {
	plan, _, err := loop(ctx, &p, w, RulesRestore, Plan.Final)
	return plan, err
}

// cleanupTimeout limits the cleanup that follows when the timeout of a run has expired.
const cleanupTimeout = 10 * time.Second

// releaseUnusedLock releases a lock that this host no longer needs. If that fails, the lock expires by itself. It
// observes again first, because the last step, even the add of this host, may have succeeded although its answer was
// lost.
func releaseUnusedLock(ctx context.Context, p Policy, plan Plan, o Observation, w World) {
	if o.cleanupStep(p) == nil && !plan.hasUnconfirmedStep {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	var last Step
	for { // the lock first, then the join record
		o, err := w.Observe(ctx)
		if err != nil || ctx.Err() != nil {
			return
		}
		end := o.cleanupStep(p)
		if end == nil || end.Step == last {
			return
		}
		last = end.Step
		w.Report(*end)
		_ = w.Do(ctx, *end)
	}
}

// electionGrace is how long a dry run waits for a quorum or for the leader's progress. After the death of a leader,
// a cluster has no quorum until the election is over. etcd's default election timeout is 1 s, and 5 s is common
// over slow links.
const electionGrace = 10 * time.Second

// DryRun is a dry run: it predicts the steps of Run without changing anything. Unlike Predict, it first collects
// the evidence for the decision. It waits for an election, but not for other hosts or for an operator.
func DryRun(ctx context.Context, p Policy, w World) ([]Plan, Observation, error) {
	return RulesJoin.dryRun(ctx, p, w)
}

// DryRunEvict is a dry run of RunEvict. See DryRun.
func DryRunEvict(ctx context.Context, p Policy, w World) ([]Plan, error) {
	plans, _, err := RulesEvict.dryRun(ctx, p, w)
	return plans, err
}

// DryRunLeave is a dry run of RunLeave. See DryRun. It predicts no cleanup after the removal, because that depends on
// answers that the other members have yet to give.
func DryRunLeave(ctx context.Context, p Policy, w World) ([]Plan, error) {
	plans, _, err := RulesLeave.dryRun(ctx, p, w)
	for i, plan := range plans {
		if plan.Reason == LeaveMember {
			return append(plans[:i+1], *leaveDone(plan.Cluster)), err
		}
	}
	return plans, err
}

func (r Rules) dryRun(ctx context.Context, p Policy, w World) ([]Plan, Observation, error) {
	start := time.Now()
	settled := p
	plan, o, err := loop(ctx, &settled, readOnlyWorld{w}, r, func(plan Plan) bool {
		return plan.Step != StepWatch && !(plan.expectedWait == shortWait && time.Since(start) < electionGrace)
	})
	if err != nil || plan.Final() || plan.Step == StepWatch {
		return []Plan{plan}, o, err
	}
	return r.predict(p, o), o, nil
}

// maxSteps stops a faulty rule that loops, and a server that confirms steps without executing them. Real sequences are
// much shorter.
const maxSteps = 64

// rounds is what loop carries from one round to the next.
type rounds struct {
	began  time.Time
	looked time.Time    // when the last real observation began
	known  *Observation // the predicted observation after a step whose whole effect is known
	past   runHistory
	pace   pacer

	steps int    // the number of executed steps
	last  Step   // the last of them
	cause *Cause // why it has failed, or nil
}

// loop observes, decides and executes until done returns true or the timeout expires. It updates p with the facts that
// the run must not forget (see Rules.settle).
func loop(ctx context.Context, p *Policy, w World, r Rules, done func(Plan) bool) (plan Plan, o Observation, err error) {
	run := rounds{began: time.Now()}
	for {
		seen, err := run.observeAndPrepare(ctx, w)
		switch {
		case ctx.Err() != nil && plan.Step == "":
			return planAtTimeoutBeforeObservation(seen), o, nil
		case ctx.Err() != nil: // an interrupted observation is no evidence
			return planAtTimeout(plan, run.cause), o, nil
		case isOutdated(err):
			return Plan{}, o, nil
		case isRefusal(err):
			return refusalOf("cannot observe this host", err), o, nil
		case err != nil:
			return refusalOf("cannot observe this host", err), o, err
		}

		o, *p = seen, run.past.settle(r, *p, seen)
		o.Elapsed = Duration(time.Since(run.began))
		run.past.record(*p, &o, Duration(run.looked.Sub(run.began)))

		plan = r.Decide(*p, o)
		if run.known != nil && run.last == StepRemove && plan.Step == StepRemove {
			run.known = nil // observe first, because the next member may have come back meanwhile
			continue
		}

		decision := Decision{r, *p, o, plan}
		w.Decided(decision)
		updateDownRecords(ctx, w, decision)
		plan.Cause = run.cause
		if done(plan) {
			return plan, o, nil
		}

		w.Report(plan)
		if plan.Step.Changes() {
			err := w.Do(ctx, plan)
			switch {
			case isOutdated(err):
				return Plan{}, o, nil
			case isRefusal(err):
				return refusalOf(string(plan.Step), err), o, nil
			}

			hasProgressed := run.recordStep(plan, err)
			if hasProgressed {
				run.pace, run.known = pacer{}, o.knownAfter(*p, plan, time.Since(run.looked))
				continue
			}
		}

		run.known = nil
		hasTime := w.Wait(ctx, run.pace.next(plan, o.untilVerdict(*p)))
		if !hasTime {
			return planAtTimeout(plan, run.cause), o, nil
		}
	}
}

// observeAndPrepare returns the predicted observation if there is one. Otherwise it makes a new one, and passes it to
// a preparer.
func (r *rounds) observeAndPrepare(ctx context.Context, w World) (Observation, error) {
	if r.known != nil {
		return *r.known, nil
	}

	r.looked = time.Now()
	o, err := w.Observe(ctx)
	if joining, prepares := w.(preparer); prepares && err == nil {
		return joining.PrepareToJoin(ctx, o)
	}
	return o, err
}

// recordStep records the result of a step, and reports whether the next round may follow without a pause. A repeated
// step gets a pause, so that one without any effect does not spin.
func (r *rounds) recordStep(plan Plan, err error) (hasProgressed bool) {
	if plan.Step == StepAdd {
		r.past.ofCluster(plan.Cluster).added = true
	}

	isRepeated := plan.Step == r.last
	r.steps++
	r.last, r.cause = plan.Step, causeOf(plan, err)
	return err == nil && !isRepeated && r.steps < maxSteps
}

// maxReuseAge is the maximum age of an observation that is reused for another decision.
const maxReuseAge = 2 * time.Second

// knownAfter returns the observation after a step whose whole effect is known, or nil if the cluster must be
// observed again. A host with data always observes again, because it acts only on what members confirm. So does a
// host that was just added, because its etcd may start only once the members know about it.
func (o Observation) knownAfter(p Policy, plan Plan, age time.Duration) *Observation {
	claimed := plan.Step == StepClaim && plan.Lock.Lease != 0 && plan.Lock.Revision != 0
	known := claimed || plan.Step == StepRemove || plan.Step == StepForget
	if !known || o.Disk.State != DiskFresh || age > maxReuseAge {
		return nil
	}
	after := o.predictAfter(p, plan)
	return &after
}

// planAtTimeoutBeforeObservation returns the plan of a run that ended during its first observation. It names the sources
// that had not answered.
func planAtTimeoutBeforeObservation(o Observation) Plan {
	text := "the timeout expired before the first observation was complete"
	if why := o.sourceErrors(); len(why) > 0 {
		text += ": " + strings.Join(why, "; ")
	} else {
		text += o.failureRemark()
	}
	return *watch(text).WithHint(advice.Of("allow more time (%s), or check why the sources of members do not answer", flagTimeout))
}

func (o Observation) sourceErrors() []string {
	var why []string
	if d := o.Discovery.failureText(); d != "" {
		why = append(why, d)
	}
	why = append(why, o.hintErrors()...)
	if o.EtcdLate != "" {
		why = append(why, o.EtcdLate)
	}
	return why
}

// refusalOf returns the refusal for an error that a retry cannot fix.
func refusalOf(doing string, err error) Plan {
	var hint advice.Advice
	if r, ok := errors.AsType[*Refusal](err); ok {
		hint = advice.Text(r.Hint).Naming(strings.Fields(r.HintFlags)...)
	}
	plan := refuse(StepFailed, fmt.Sprintf("%s: %v", doing, err), hint)
	plan.hasUnconfirmedStep = true
	return *plan
}

func isRefusal(err error) bool {
	_, ok := errors.AsType[*Refusal](err)
	return ok
}

func causeOf(plan Plan, err error) *Cause {
	if err == nil {
		return nil
	}
	return &Cause{Step: plan.Step, Error: err.Error()}
}

// planAtTimeout returns the last plan of a run that was interrupted or ran out of time. A
// change without a confirmed effect is a failure.
func planAtTimeout(plan Plan, cause *Cause) Plan {
	if !plan.Step.Changes() {
		return plan
	}
	why := "its effect was not confirmed"
	if cause != nil {
		why = cause.Error
	}
	failed := wait(StepFailed, fmt.Sprintf("the run ended before step %s was done: %s", plan.Step, why), "try again")
	failed.hasUnconfirmedStep = true
	return *failed
}

// Settle sets an unknown size to the member count at the first observation. Otherwise
// the cluster would look full after a removal.
func (p Policy) Settle(o Observation) Policy {
	if p.Settled && o.Discovery.Listed() && o.Discovery.Size > 0 { // the list has a say once the data is archived
		p.Size, p.Settled = SizeOfDiscovery, false
	}

	if p.Size >= 0 || o.Discovery.Size > 0 {
		return p
	}

	c, several := o.clusterToJoin()
	if c == nil || several {
		return p
	}

	if o.Discovery.Error != "" && c.NoLock == "" { // it may return the size later, or the join record has it
		return p
	}

	if _, known := knownSize(p, o, *c); !known {
		p.Size = len(c.Members)
		p.Settled = true
	}

	return p
}

// pacer increases the pause between observations up to one second, or up to five seconds on a standby host, which
// may wait for months.
type pacer struct{ last time.Duration }

const (
	shortestPause        = 50 * time.Millisecond
	shortestVerdictPause = 5 * time.Millisecond // the shortest pause before a verdict
	longestPause         = time.Second
	standbyPause         = 5 * time.Second
)

// next returns the next pause. The parameter due is the time until a watched member will count as dead, or zero if no
// member is being watched. The pause ends no later than that.
func (p *pacer) next(plan Plan, due Duration) time.Duration {
	longest := longestPause
	if plan.expectedWait == longWait {
		longest = standbyPause
	}
	p.last = min(max(p.last*3/2, shortestPause), longest)
	if due > 0 {
		return min(p.last, max(time.Duration(due), shortestVerdictPause))
	}
	return p.last
}

// runHistory is what a run has learned from its earlier observations and steps.
type runHistory struct {
	confirmed Duration // see Observation.Confirmed
	clusters  map[ID]*clusterHistory
	last      *clusterHistory  // for the cluster of the last observation
	heard     bool             // see Observation.Heard
	hung      []Failure        // the ports that kept this host from bootstrapping in the last observation
	pending   pendingCondition // of the last observation
	first     probeTimes       // the first of the consecutive probes that showed this condition
}

// clusterHistory is what a run has learned about one cluster. It must not affect decisions about another cluster,
// because either of them may be forged.
type clusterHistory struct {
	size           int  // the number of its members when it was first seen, if no size is configured
	added          bool // this run has asked it to add this host, even if the answer was lost
	progressSeen   bool // a leader has reported replication progress
	progressMisses int  // consecutive probes in which the leader answered without it, see Observation.Untold
}

func (h *runHistory) ofCluster(cluster ID) *clusterHistory {
	if h.clusters == nil {
		h.clusters = map[ID]*clusterHistory{}
	}
	if h.clusters[cluster] == nil {
		h.clusters[cluster] = new(clusterHistory)
	}
	return h.clusters[cluster]
}

// settle is like Rules.settle, but uses the size that the answering cluster had when this run first saw it.
func (h *runHistory) settle(r Rules, p Policy, o Observation) Policy {
	c, several := o.clusterToJoin()
	if c == nil || several {
		return r.settle(p, o)
	}
	known := h.ofCluster(c.ID)
	if p = r.settle(known.withFirstSeenSize(p), o); p.Settled {
		known.size = p.Size
	}
	return p
}

// withFirstSeenSize returns the policy with the size that this cluster had when it was first seen. It drops a size that
// was taken from another cluster.
func (h *clusterHistory) withFirstSeenSize(p Policy) Policy {
	switch {
	case h.size > 0:
		p.Size = h.size
		p.Settled = true
	case p.Settled:
		p.Size = SizeOfDiscovery
		p.Settled = false
	}
	return p
}

// probeTimes is when a probe began and ended, since the start of the run.
type probeTimes struct{ began, ended Duration }

// record records an observation, and fills in those of its fields that depend on earlier ones. The parameter began is
// when the probe for the observation began, since the start of the run.
func (h *runHistory) record(p Policy, o *Observation, began Duration) {
	if c, found := o.cluster(o.Disk.ClusterID); found && o.Disk.hasStrongEvidence(c) {
		h.confirmed = o.Elapsed
	}
	h.recordCluster(*o)
	o.Confirmed, o.Added, o.Untold, o.Heard = h.confirmed, h.last.added, h.last.progressMisses, h.recordHeard(*o)
	h.recordHung(p, *o)
	o.Unwatched = h.unwatched(o.pendingCondition(), probeTimes{began, o.Elapsed})
}

// recordHeard records the signs that a cluster exists, and returns Observation.Heard. A full token is such a sign,
// because it never gets a free slot again unless the discovery service loses data.
func (h *runHistory) recordHeard(o Observation) bool {
	d := o.Discovery
	isFullToken := d.hasRegistrations() && d.Size > 0 && d.freeSlots() == 0
	h.heard = h.heard || isFullToken || (o.existingClusterAnswers() && !o.hearsOnlyListedHosts())
	return h.heard && (d.Listed() || d.freeSlots() > 0)
}

// recordHung restarts the watch before a bootstrap when a server that hung has disappeared. It may come back as a
// member, so the time until now does not count as time without members.
func (h *runHistory) recordHung(p Policy, o Observation) {
	if h.pending.bootstrap != 0 && slices.ContainsFunc(h.hung, o.stoppedHanging) {
		h.pending = pendingCondition{}
	}
	h.hung = o.hungPorts(p)
}

// existingClusterAnswers reports whether a member that has run answers, or a server that may be such a member. Its
// cluster ID may differ from that of the static list, for example after a restore.
func (o Observation) existingClusterAnswers() bool {
	_, denied := o.accessDenial()
	return len(o.Clusters)+len(o.Disputes) > 0 || o.seesStartedMember() || denied
}

// recordCluster records which cluster an observation shows, and whether its leader reports progress.
func (h *runHistory) recordCluster(o Observation) {
	c, _ := o.clusterToJoin()
	if c == nil {
		h.last = new(clusterHistory)
		return
	}

	known := h.ofCluster(c.ID)
	if known != h.last {
		h.last = known
		known.progressMisses = 0
	}

	if !known.progressSeen {
		known.recordLeader(*c)
	}
}

func (h *clusterHistory) recordLeader(c Cluster) {
	before := h.progressMisses
	h.progressSeen = c.ProgressUnknown == ""
	h.progressMisses = 0
	if leader, _ := c.member(c.Leader); !h.progressSeen && leader.Health.Reached != "" {
		h.progressMisses = before + 1
	}
}

// pendingCondition is a state that must persist before a rule acts on it. The zero value is none.
type pendingCondition struct {
	election  bool           // no quorum of the cluster of this host's data answers
	bootstrap ID             // this host has no data, has the static list of this cluster, and no member answers
	leader    progressSource // the members name this leader, which shows no other sign of life
}

func (o Observation) pendingCondition() pendingCondition {
	if c, found := o.targetCluster(); found {
		if leader, listed := c.member(c.Leader); listed && c.aliveOnlyAsLeader(leader) {
			return pendingCondition{leader: progressSource{c.ID, c.Leader, c.Term}}
		}
		return pendingCondition{}
	}

	if o.Disk.State == DiskData {
		return pendingCondition{election: true}
	}

	if !o.Discovery.Listed() || o.Discovery.Error != "" { // the list may change while DNS fails
		return pendingCondition{}
	}

	id, _ := o.Discovery.bootstrappedID()
	return pendingCondition{bootstrap: id}
}

// unwatched returns Observation.Unwatched. A probe can be slow, and its answers may date from any moment during it. A
// condition is therefore only known to have lasted from the end of the first probe that showed it to the start of the
// current one. The wait for an election is the exception: it includes the duration of both probes, because a longer
// wait would delay every cold start of a whole cluster.
func (h *runHistory) unwatched(d pendingCondition, now probeTimes) Duration {
	if d != h.pending {
		h.pending = d
		h.first = now
	}
	switch {
	case d == pendingCondition{}:
		return 0
	case d.election:
		return h.first.began
	}
	return now.ended - max(now.began-h.first.ended, 0)
}

// watchedFor returns how long this run has seen the pending condition of this observation.
func (o Observation) watchedFor() Duration { return o.Elapsed - o.Unwatched }
