package joiner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

// A host that is powering off goes down whether or not the cluster agrees. These rules therefore compare leaving with
// being down, whereas the rules of `elastic-etcd leave` compare it with staying up. Removing a voter that is about to
// be down never raises the quorum. The removal only does harm if the others lack a quorum even afterwards. In that case
// this host should stay a member, so that it can restore the quorum by booting again.

// PowerOffTime is how long leaving should take at most, because clouds cut the power soon after they ask for a
// shutdown. A host that cannot leave yet waits for --dead-after on top of that.
const PowerOffTime = 20 * time.Second

// powerOffPatience limits the optional waits, such as for a learner's promotion, so that enough time remains to leave.
const powerOffPatience = Duration(PowerOffTime / 2)

// powerOffRun is the Intent.Run of a host that is powering off. It keeps promote and maintain on the same host from
// using or releasing the lock.
const powerOffRun = "power-off"

// RunPowerOff is like RunLeave, but for a host that is powering off. Its result has the reason LeaveDone if the
// host has left. Once the cluster has confirmed the removal, the run waits for nothing, because the remaining
// voters may be powering off too.
func RunPowerOff(ctx context.Context, p Policy, w World) (Plan, error) {
	p.PowersOff = true
	var previous Plan
	removed := false
	plan, o, err := loop(ctx, &p, w, RulesPowerOff, func(plan Plan) bool {
		removalSucceeded := previous.Reason == LeaveMember && plan.Cause == nil
		removed = removed || removalSucceeded
		previous = plan
		wouldOnlyWait := removed && !plan.Step.Changes()
		return plan.Final() || wouldOnlyWait
	})
	releaseUnusedLock(ctx, p, plan, o, w)
	if removed {
		return *leftAtPowerOff(o.Disk.ClusterID), nil
	}
	return plan, err
}

// DecidePowerOff returns the next plan of a host of a group that powers off. It is a pure function,
// like Decide.
func DecidePowerOff(p Policy, o Observation) Plan {
	p.PowersOff, p.Snapshots = true, false // there is no time for a snapshot before a removal
	return o.explainMissingLock(o.withWitnesses(*decidePowerOff(p, o)))
}

func decidePowerOff(p Policy, o Observation) *Plan {
	c, found := o.targetCluster()
	_, listed := c.member(o.Disk.MemberID)
	wasRemoved := found && o.Disk.State == DiskData && !listed // etcd exits when its member is removed
	if !o.Disk.Running && !wasRemoved {
		return &Plan{Step: StepDone, Reason: HoldDone, Exit: ExitDone,
			Text: fmt.Sprintf("no etcd runs on the data directory %q, so this host powers off without leaving its cluster", p.DataDir)}
	}
	j, m, plan := o.leavingMember(p)
	switch {
	case plan == nil:
		j.c.Intent = j.c.lockAtPowerOff(j.p)
		return j.c.releaseBeforeWait(j.p, poweringOff{j, m}.decide())
	case plan.Reason == LeaveDone:
		return leftAtPowerOff(c.ID)
	}
	return plan
}

func leftAtPowerOff(cluster ID) *Plan {
	return &Plan{Step: StepDone, Reason: LeaveDone, Exit: ExitDone,
		Text: fmt.Sprintf("this host has left cluster %s; if it boots again, it joins as a new member", cluster)}
}

// lockAtPowerOff returns the membership lock as it applies to a host that is powering off. There is no time to wait, so
// the lock is treated as expired, unless it belongs to this host or its holder may be removing a member. Removals must
// stay serialized, or the last two voters could both leave.
func (c Cluster) lockAtPowerOff(p Policy) *Intent {
	i := c.Intent
	if !i.isInForce() || i.Unclear != "" || i.isHeldBy(p) || c.mayRemoveUnder(i) {
		return i
	}
	expired := *i
	expired.Left = 0
	return &expired
}

// mayRemoveUnder reports whether the holder of a lock may be removing a member. A holder that has not renewed the
// lock for ChangeTime has probably lost power, unless it is leaving and its member still takes part in the cluster.
func (c Cluster) mayRemoveUnder(i *Intent) bool {
	renewed := i.Left > Duration(IntentTime-ChangeTime)
	holderRuns := slices.ContainsFunc(c.Members, func(m Member) bool { return sameURLs(m.PeerURLs, i.PeerURLs) && c.participates(m) })
	holderIsActive := renewed || holderRuns
	isEvicting := i.Purpose == ToEvict && renewed
	isLeaving := i.Purpose == ToLeave && holderIsActive
	return isEvicting || isLeaving
}

// poweringOff holds the input of a host whose member m is listed and running.
type poweringOff struct {
	joining
	m Member
}

func (j poweringOff) decide() *Plan {
	if !j.m.Learner && j.c.voterCount() == 1 {
		return j.stayAsLastVoter()
	}
	if plan := first(j.checkPermission, j.removeDeadVoter); plan != nil {
		return plan
	}
	if !j.c.safeToLeave(j.m) {
		return j.c.waitQuorumAtRisk("the removal of this host", "start the other members; if this host powers off before that, it stays a member, and restores the quorum when it boots")
	}
	return cmp.Or(j.takeLock(), j.c.handOver(j.m), j.c.ownRemovalStep(j.p, j.m))
}

func (j poweringOff) takeLock() *Plan {
	return j.c.ensureLock(j.p, Intent{Purpose: ToLeave, Member: j.m.ID, Run: powerOffRun})
}

// removeDeadVoter returns the next step towards the removal of a dead voter, or nil. It precedes the
// transfer of the leadership, because a new leader has no evidence of who is dead.
func (j poweringOff) removeDeadVoter() *Plan {
	if j.m.Learner {
		return nil
	}
	others := slices.DeleteFunc(j.c.onlyVoters(), j.runsOnThisHost)
	if m, found := j.firstToRemove(others, dead); found && j.c.safeToRemove(m) {
		return cmp.Or(j.takeLock(), j.removalStep(m, EvictDead, deadText(m)))
	}
	if j.c.safeToLeave(j.m) { // wait only for a member that is about to count as dead
		others = slices.DeleteFunc(others, func(m Member) bool {
			return m.Health.untilDead(j.p) > j.p.recheckDuration() || j.o.Elapsed >= powerOffPatience
		})
	}
	if m, found := j.firstToRemove(others, undecided); found {
		return watchMember(j.c, m, "it would be removed before this host leaves")
	}
	return nil
}

// stayAsLastVoter gives a running learner a moment to become a voter, because the cluster would then outlive this
// host.
func (j poweringOff) stayAsLastVoter() *Plan {
	i := slices.IndexFunc(j.c.Members, func(m Member) bool { return m.Learner && j.c.participates(m) })
	if i >= 0 && j.o.Elapsed < powerOffPatience {
		return wait(LearnerInFlight, fmt.Sprintf("this host is the last voter of cluster %s, and can leave only if learner %s is promoted", j.c.ID, describe(j.c.Members[i])),
			"check the etcd log of that learner")
	}
	return &Plan{Step: StepDone, Reason: LeaveLast, Exit: ExitDone,
		Text: fmt.Sprintf("member %s is the last voter of cluster %s, and stays: the cluster is down until this host boots again", describe(j.m), j.c.ID)}
}
