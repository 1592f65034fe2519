package joiner

import (
	"fmt"
	"slices"
)

// The leased part of the restart lock (Intent) expires, but an etcd that was allowed to stop may do so at any later
// time. The restart lock is therefore also recorded under a second key, which has no lease. The record keeps other
// hosts from stopping and from leaving. It does not keep them from joining, because a forgotten lock must not
// prevent the replacement of a dead member.

// HoldKey is the key of the record of the restart lock.
const HoldKey = "_elastic-etcd/hold"

// Holder returns the member that holds the restart lock and whose etcd has not stopped yet. Once that etcd is down, the
// quorum rule keeps other hosts from stopping, as with any member that is down, so the lock no longer matters.
func (c Cluster) Holder() (Member, bool) {
	if c.Hold == nil || c.Hold.Restarted {
		return Member{}, false
	}
	m, listed := c.member(c.Hold.Member)
	isRunning := m.Health.Reached != "" || c.participates(m)
	return m, listed && isRunning
}

// restartedAfter reports whether the etcd for which the lock i was taken has started again. Its host releases the
// lock at that start, but only if the cluster answers in time.
func (c Cluster) restartedAfter(i *Intent) bool {
	return c.Hold != nil && c.Hold.Restarted && sameURLs(c.Hold.PeerURLs, i.PeerURLs) && c.Hold.Process == i.Process
}

// awaitRestartLock waits while another member holds the restart lock, because its etcd may stop at any time.
func (c Cluster) awaitRestartLock(self Member) *Plan {
	m, held := c.Holder()
	if !held || m.ID == self.ID || self.Learner {
		return nil
	}
	return wait(JoinInFlight, fmt.Sprintf("host %q at %q holds the restart lock, and its etcd has not stopped yet: this host waits", m.Name, m.PeerURLs),
		"restart the etcd of that host; if the restart is no longer planned, run there: elastic-etcd hold --release")
}

// takeRestartLock returns the step that takes the restart lock, with its full TTL and its record, or a wait. It
// returns nil if this host already has both.
func (c Cluster) takeRestartLock(p Policy, self Member) *Plan {
	held := c.awaitRestartLock(self)
	// The record outlasts the lease, so if both exist, the record describes better what this host is waiting for.
	isRecordedStop := held != nil && c.Intent != nil && c.Intent.Purpose == ToStop
	if c.isLockedByOther(p) && !isRecordedStop {
		return c.waitForLock()
	}
	if held != nil {
		return held
	}
	want := Intent{Name: p.ownerName(), PeerURLs: p.ownerURLs(), Purpose: ToStop, Member: self.ID, FleetLock: p.FleetLock, PID: p.restartPID()}
	if c.Intent != nil {
		want.Revision = c.Intent.Revision
	}
	if c.Hold != nil {
		want.HoldRevision = c.Hold.Revision
	}
	if recorded := c.Hold != nil && c.Hold.Member == self.ID && !c.Hold.Restarted; !recorded {
		return c.lockStep(IntentClaim, want, fmt.Sprintf("taking the restart lock in cluster %s: %s", c.ID, ToStop.description()))
	}
	want.FleetLock = want.FleetLock && c.Hold.FleetLock // otherwise a FleetLock client could release an operator's lock
	if c.Hold.PID == 0 {                                // the lock of an operator outlasts a restart that is interrupted or killed
		want.PID = 0
	}
	sameOwner := want.FleetLock == c.Hold.FleetLock && want.PID == c.Hold.PID
	if i := c.ownLock(p); i != nil && i.Purpose == ToStop && i.Left > Duration(IntentTime-ChangeTime) && sameOwner {
		return nil
	}
	return c.renewalStep(want)
}

// heldForAnotherProcess reports whether this run is a restart, and another process has taken the restart lock.
func (c Cluster) heldForAnotherProcess(p Policy) bool {
	pid := p.restartPID()
	return pid != 0 && c.Hold != nil && c.Hold.PID != pid
}

// releaseRestartLock returns the step that releases this member's restart lock, including its record, or nil.
func (c Cluster) releaseRestartLock(p Policy, self ID) *Plan {
	belongsToOperator := p.FleetLock && c.Hold != nil && !c.Hold.FleetLock
	if c.Hold == nil || c.Hold.Member != self || c.NoIntent != "" || belongsToOperator {
		return nil
	}
	if c.heldForAnotherProcess(p) {
		return nil
	}
	record := *c.Hold
	record.Record = true
	return &Plan{Step: StepRelease, Reason: IntentRelease, Cluster: c.ID, Intent: &record,
		Text: fmt.Sprintf("releasing the restart lock of this host in cluster %s: other hosts may stop again", c.ID)}
}

// decideRelease decides for a host that releases its restart lock.
func (s Status) decideRelease(p Policy) *Plan {
	c := s.Cluster
	switch {
	case !s.Quorum:
		return wait(QuorumAtRisk, "the restart lock of this host cannot be released: the cluster has no quorum", statusHint)
	case c.deniesLock():
		return c.explainDenialTo(p, "release its restart lock")
	case c.NoIntent != "":
		return refuse(HoldRefused, "the restart lock of this host cannot be released: "+c.NoIntent, "remove the cause, then run this again")
	case c.Intent != nil && c.Intent.Unclear != "":
		return c.waitForLock()
	case !slices.Contains(c.ids(), s.Self):
		return refuse(HoldRefused, fmt.Sprintf("no member of cluster %s is known to belong to this host", c.ID), "run this on the host that holds the restart lock: elastic-etcd status shows which one")
	}
	if plan := c.releaseRestartLock(p, s.Self); plan != nil {
		return plan
	}
	if i := c.ownLock(p); i != nil && i.Purpose == ToStop && !p.FleetLock { // an older elastic-etcd writes no record
		return c.releaseStep(*i)
	}
	return &Plan{Step: StepDone, Reason: HoldDone, Exit: ExitDone, Text: "this host does not hold the restart lock: take the lock again before you stop its etcd"}
}
