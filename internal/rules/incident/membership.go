package incident

import (
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// findMembershipChanges adds a finding for each voter that has left or joined a group. Every host records the change,
// but it is reported only once.
func (a *analyzer) findMembershipChanges() {
	for _, span := range a.sortedSpans {
		for _, m := range span.Left {
			if f := a.addFindingOnce(m, Removal, span.Period); f != nil {
				f.conclude(Removal, "%s left the cluster", f.Member)
				f.wasNotRunning = true
			}
		}
		for _, m := range span.Joined {
			if f := a.addFindingOnce(m, Join, span.Period); f != nil {
				f.conclude(Join, "%s joined the cluster", f.Member)
			}
		}
	}
}

// addFindingOnce adds and returns a new finding. If the member already has one with this cause, it narrows the window
// of that finding instead, and returns nil.
func (a *analyzer) addFindingOnce(m Member, cause Cause, p Period) *finding {
	f := a.findingOf(m.ID, p.widened(time.Hour, time.Hour), hasCause(cause))
	if f == nil {
		f = a.addFinding(m.ID, p)
		f.Member = m
		return f
	}
	f.narrowWindow(p)
	return nil
}

// isJoining reports whether a member joined at about this time. Lost connections are normal then, because a new member
// reconnects to all peers after it has received a raft snapshot. Its promotion may be recorded only in the next span.
func (a *analyzer) isJoining(id joiner.ID, p Period) bool {
	return a.findingOf(id, p.widened(time.Minute, time.Minute), hasCause(Join)) != nil
}

// hasLeft reports whether a span's member left the cluster during that span, in which case its exit is expected.
func (a *analyzer) hasLeft(span Span) bool {
	return a.findingOf(span.Member, span.Period, hasCause(Removal)) != nil
}
