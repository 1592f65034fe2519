package joiner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// Restart holds the settings of one run that restarts this host's etcd.
type Restart struct {
	// Outage reports that the operator accepts the outage of a cluster of one or two voters.
	Outage bool `json:"outage,omitempty"`
	// Began is when the run began, as the time since 1970.
	Began Duration `json:"began,omitempty"`
	// KeepsLead reports that the leadership could not be transferred. The restart proceeds anyway, because etcd
	// attempts a transfer itself when it stops.
	KeepsLead bool `json:"keeps_lead,omitempty"`
	// PID is the process of this run, which it records in the restart lock: see Lock.PID.
	PID int `json:"pid,omitempty"`
}

// restartPID returns Restart.PID, or zero if this run does not restart etcd.
func (p Policy) restartPID() int { return cmp.Or(p.Restart, &Restart{}).PID }

// A cluster with the NOSPACE alarm accepts no writes, so the restart lock cannot be taken. Its voters use time
// slots instead, in the order of their IDs. Each voter may stop during the first part of its slot, and the next
// voter then sees that it is missing. This is safe as long as the clocks differ by clearly less than the rest of a
// slot.
const (
	restartSlotLength = Duration(15 * time.Second)
	restartWindow     = Duration(5 * time.Second)
)

// DecideRestart returns the next plan of a host that restarts its etcd. It is a pure function, like Decide. The
// last plan is StepDone once etcd may stop: the host has the restart lock and, if its member was the leader, has
// transferred the leadership.
func DecideRestart(p Policy, o Observation) Plan {
	if plan := CopiedData(p, o); plan != nil {
		return *plan
	}
	s, _ := StatusOf(p, o)
	r := restarting{*cmp.Or(p.Restart, &Restart{}), p, o, s, s.Cluster, s.Own()}
	return *first(r.doneIfStopped, r.decideInSmallCluster, r.takeLock)
}

// restarting holds the input of a host whose running etcd is to be restarted.
type restarting struct {
	Restart
	p   Policy
	o   Observation
	s   Status
	c   Cluster
	own Member
}

func (r restarting) doneIfStopped() *Plan {
	if r.o.Disk.isStopped(r.p, r.own) && !r.s.IsHealthy(r.own) {
		return mayStopNow(fmt.Sprintf("no etcd runs on the data directory %q", r.p.DataDir))
	}
	return nil
}

// decideInSmallCluster decides for a voter of a cluster of one or two, and returns nil for all others.
func (r restarting) decideInSmallCluster() *Plan {
	c, own := r.c, r.own
	if !r.s.Quorum { // the other voter may be restarting, or this etcd may hang
		c = Cluster{Members: r.o.Disk.Members}
		own, _ = c.member(r.o.Disk.MemberID)
	}

	if own.ID == 0 || own.Learner || c.voterCount() >= 3 {
		return nil
	}

	const down = "the cluster has fewer than three voters, so it cannot serve clients until this etcd is back"
	switch {
	case c.isLockedByOther(r.p):
		return c.waitForLock()
	case !r.Outage:
		return refuse(HoldRefused, "this host's etcd must not stop: "+down, "to accept that, run this command again with --yes")
	}

	return mayStopNow(down)
}

// takeLock takes the restart lock or, if the cluster cannot store it, waits for a time slot. Then it gives up the leadership.
func (r restarting) takeLock() *Plan {
	plan := DecideHold(r.p, r.o)
	cannotStoreLock := plan.Reason == HoldRefused && r.c.NoLock != ""
	needsRecord := plan.Step == StepClaim || cannotStoreLock
	if needsRecord && slices.Contains(r.s.Alarms(), "NOSPACE") {
		plan = *r.decideByTimeSlot()
	}

	switch {
	case plan.Step == StepDone:
		return cmp.Or(r.handOver(), &plan)
	case !r.s.Quorum:
		unchecked := advice.Of("to restart this etcd without any check, run: `systemctl restart %s`", r.p.unitName())
		hint := advice.Of("%s; %s", plan.Advice(), unchecked).If(advice.AsStated)
		plan = *plan.WithHint(hint).withForm(r.outageForm(unchecked))
	}

	return &plan
}

// outageForm is the form of status, with one more step before the last resort. It may be nil.
func (r restarting) outageForm(step advice.Advice) *advice.Form {
	form := searching{r.p, r.o}.outageForm(r.s)
	if _, isDenied := ShutOut(r.p, r.o); form == nil || isDenied || r.s.Slow || r.s.Renumbered != nil {
		return nil
	}

	isLastResort := func(a advice.Advice) bool { return len(a) > 0 && a[0].If == advice.HostsLost }
	at := slices.IndexFunc(form.Steps, isLastResort)
	if at < 0 {
		at = len(form.Steps)
	}
	form.Steps = slices.Insert(form.Steps, at, step)
	return form
}

// decideByTimeSlot replaces the restart lock with time slots in a cluster that accepts no writes.
func (r restarting) decideByTimeSlot() *Plan {
	if r.c.isLockedByOther(r.p) {
		return r.c.waitForLock()
	}

	if plan := r.c.awaitRestartLock(r.own); plan != nil {
		return plan
	}

	const why = "the cluster cannot store the restart lock because of the NOSPACE alarm, so each host restarts in its own time slot"
	var ids []ID
	for _, m := range r.c.onlyVoters() {
		if m.ID != r.own.ID && !m.Health.QuorumConfirmed { // while the log does not advance, a stopped member appears to be caught up
			return wait(QuorumAtRisk, fmt.Sprintf("member %s does not answer this host: it may be restarting", describe(m)), statusHint)
		}
		ids = append(ids, m.ID)
	}

	round := Duration(len(ids)) * restartSlotLength
	begins := Duration(slices.Index(sorted(ids), r.own.ID)) * restartSlotLength
	since := (r.Began + r.o.Elapsed + round - begins) % round
	if since >= restartWindow {
		return wait(QuorumAtRisk, fmt.Sprintf("%s: the time slot of this host begins in %s", why, (round-since).Round()), advice.Of("allow more time (%s)", flagTimeout))
	}

	return mayStopNow(why + ", and the time slot of this host has begun")
}

// handOver transfers the leadership to a healthy voter, so that stopping etcd does not cause an election.
func (r restarting) handOver() *Plan {
	if r.own.ID == 0 || r.KeepsLead {
		return nil
	}
	return r.c.handOver(r.own)
}

// PredictRestart is a dry run of RunRestart: it predicts its steps.
func PredictRestart(p Policy, o Observation) []Plan { return RulesRestart.predict(p, o) }

// RunRestart is like RunHold, with the rules of a restart. If it returns StepDone, the caller must either stop etcd
// immediately or release the restart lock.
func RunRestart(ctx context.Context, p Policy, w World) (Plan, error) {
	r := *cmp.Or(p.Restart, &Restart{})
	r.Began, p.Restart = Duration(time.Now().UnixNano()), &r
	claimed := false
	plan, o, err := loop(ctx, &p, w, RulesRestart, func(plan Plan) bool {
		claimed = claimed || plan.Reason == LockClaim
		if plan.Cause != nil && plan.Cause.Step == StepMoveLeader {
			failed := r // the history keeps the policies of earlier decisions
			failed.KeepsLead, p.Restart = true, &failed
		}
		return plan.Final()
	})

	if plan.Step != StepDone {
		// etcd will not stop. Release the restart lock only if this run has taken it, and not an operator before it.
		p.Releases = claimed
		releaseUnusedLock(ctx, p, plan, o, w)
	}

	return plan, err
}

// EndRestartLock releases this host's restart lock, if it has one. If the policy has a Restart.PID, it only releases a
// lock that this process has taken. It also works after ctx is done.
func EndRestartLock(ctx context.Context, p Policy, o Observation, w World) {
	p = p.settleLockOwner(o)
	p.Releases = true
	releaseUnusedLock(ctx, p, Plan{hasUnconfirmedStep: true}, Observation{}, w)
}

// RefusedAfterStop returns the refusal that the next start would meet if this host's etcd stopped now. p and o are
// the input of that start, except that etcd is still running.
func RefusedAfterStop(p Policy, o Observation) (plan Plan, refused bool) {
	s, _ := StatusOf(p, o)
	own := s.Own()
	if o.Disk.State == DiskFresh && o.Disk.Moved == nil && o.Disk.Unmounted == nil {
		return *refuse(DataElsewhere, fmt.Sprintf("member %s runs on this host, but the data directory %q has none of its data: "+
			"the start would mistake this for a lost disk", describe(own), p.DataDir),
			"correct the data directory in the settings"), own.Health.Reached != ""
	}

	o.Disk.Running, o.Disk.Last = false, 0 // the last index of a growing log says nothing about a rollback
	o.Disk.StorageVersion = cmp.Or(own.Details.StorageVersion, o.Disk.StorageVersion)
	if text, tooOld := (warner{p, o}).versionWarning(); tooOld && o.EtcdVersion.Known() { // a start only warns about this, because etcd is down already
		return *refuse(VersionSkew, text, "elastic-etcd upgrade-check shows which version may run here"), true
	}

	// Decide as if the start had already waited as long as it may, because a refusal may come only then.
	o.Elapsed = p.DeadAfter + resumeGrace
	o.Clusters, o.Views = nil, nil
	keepsQuorumAfterStop := s.Voters >= 3 || own.Learner || own.ID == 0
	if s.Quorum && keepsQuorumAfterStop {
		o.Clusters = []Cluster{s.Cluster.withStopped(p, own)}
	}

	plan = Decide(p, o)
	return plan, plan.Step == StepRefuse
}

// withStopped returns the cluster as it is once a member has been down for long enough to count as dead.
func (c Cluster) withStopped(p Policy, stopped Member) Cluster {
	if next, found := c.nextLeader(stopped); found && c.Leader == stopped.ID {
		c.Leader = next.ID
	}
	return c.withMember(stopped.ID, func(m *Member) {
		m.Version = Version{}
		m.Details = Details{}
		m.Health = Health{Refused: true, Unreachable: p.DeadAfter, Stalled: p.DeadAfter}
	})
}
