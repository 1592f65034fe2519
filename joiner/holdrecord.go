package joiner

import (
	"fmt"
	"slices"
)

// The intent to stop expires with its lease, but the etcd that was let go may stop at any later time.
// So a hold is recorded under a second key, without a lease. It keeps other hosts from stopping and
// leaving, and not from joining: a forgotten hold must not keep the place of a dead member empty.

// HoldKey is the key of the record of a hold.
const HoldKey = "_elastic-etcd/hold"

// Holder returns the member whose etcd was let go and has not stopped yet. One that is down counts
// against the quorum like any other, so its hold does not matter.
func (c Cluster) Holder() (Member, bool) {
	if c.Hold == nil || c.Hold.Restarted {
		return Member{}, false
	}
	m, listed := c.member(c.Hold.Member)
	return m, listed && (m.Health.Reached != "" || c.participates(m))
}

// restartedAfter reports whether the etcd that an intent let go has started again. Its host
// releases the intent at that start only if it gets an answer from the cluster in time.
func (c Cluster) restartedAfter(i *Intent) bool {
	return c.Hold != nil && c.Hold.Restarted && sameURLs(c.Hold.PeerURLs, i.PeerURLs) && c.Hold.Process == i.Process
}

// heldAgainst waits while the etcd of another member may stop at any time.
func (c Cluster) heldAgainst(self Member) *Plan {
	m, held := c.Holder()
	if !held || m.ID == self.ID || self.Learner {
		return nil
	}
	return wait(JoinInFlight, fmt.Sprintf("host %q at %q holds the restart lock, and its etcd has not stopped yet: this host waits", m.Name, m.PeerURLs),
		"restart the etcd of that host; if the restart is no longer planned, run there: elastic-etcd hold --release")
}

// takeHold returns the step that gives this host the intent to stop for its full time, and the
// record, or a wait. It returns nil if this host has both.
func (c Cluster) takeHold(p Policy, self Member) *Plan {
	held := c.heldAgainst(self)
	// The record of a hold outlasts its intent, so it says better what this host waits for.
	if c.inFlight(p) && (held == nil || c.Intent.Purpose != ToStop) {
		return c.inFlightPlan()
	}
	if held != nil {
		return held
	}
	want := Intent{Name: p.signature(), PeerURLs: p.identity(), Purpose: ToStop, Member: self.ID, FleetLock: p.FleetLock, PID: p.restartPID()}
	if c.Intent != nil {
		want.Revision = c.Intent.Revision
	}
	if c.Hold != nil {
		want.HoldRevision = c.Hold.Revision
	}
	if recorded := c.Hold != nil && c.Hold.Member == self.ID && !c.Hold.Restarted; !recorded {
		return c.claim(IntentClaim, want, fmt.Sprintf("taking the restart lock in cluster %s: %s", c.ID, ToStop.shown()))
	}
	want.FleetLock = want.FleetLock && c.Hold.FleetLock // else the client would release the hold of an operator
	if c.Hold.PID == 0 {                                // the lock of an operator outlasts a restart that is interrupted or killed
		want.PID = 0
	}
	sameOwner := want.FleetLock == c.Hold.FleetLock && want.PID == c.Hold.PID
	if i := c.heldIntent(p); i != nil && i.Purpose == ToStop && i.Left > Duration(IntentTime-ChangeTime) && sameOwner {
		return nil
	}
	return c.renewal(want)
}

// heldForAnotherProcess reports whether the run is a restart, and the restart lock is not its own.
func (c Cluster) heldForAnotherProcess(p Policy) bool {
	pid := p.restartPID()
	return pid != 0 && c.Hold != nil && c.Hold.PID != pid
}

// releaseHold returns the step that deletes the record of this member's hold with its intent, or nil.
func (c Cluster) releaseHold(p Policy, self ID) *Plan {
	if c.Hold == nil || c.Hold.Member != self || c.NoIntent != "" || p.FleetLock && !c.Hold.FleetLock {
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

// withoutHold decides for a host that gives up its hold.
func (s Status) withoutHold(p Policy) *Plan {
	c := s.Cluster
	switch {
	case !s.Quorum:
		return wait(QuorumAtRisk, "the restart lock of this host cannot be released: the cluster has no quorum", statusHint)
	case c.deniesIntent():
		return c.denial(p, "release its restart lock")
	case c.NoIntent != "":
		return refuse(HoldRefused, "the restart lock of this host cannot be released: "+c.NoIntent, "remove the cause, then run this again")
	case c.Intent != nil && c.Intent.Unclear != "":
		return c.inFlightPlan()
	case !slices.Contains(c.ids(), s.Self):
		return refuse(HoldRefused, fmt.Sprintf("no member of cluster %s is known to belong to this host", c.ID), "run this on the host that holds the restart lock: elastic-etcd status shows which one")
	}
	if plan := c.releaseHold(p, s.Self); plan != nil {
		return plan
	}
	if i := c.heldIntent(p); i != nil && i.Purpose == ToStop && !p.FleetLock { // an older elastic-etcd writes no record
		return c.release(*i)
	}
	return &Plan{Step: StepDone, Reason: HoldDone, Exit: ExitDone, Text: "this host does not hold the restart lock: take the lock again before you stop its etcd"}
}
