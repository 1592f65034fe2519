package incident

import (
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// findMembershipChanges reports the voters that have left or joined a group, each once although every host sees it.
func (a *analyzer) findMembershipChanges() {
	for _, span := range a.all {
		for _, m := range span.Left {
			if f := a.beginOnce(m, Removal, span.Period); f != nil {
				f.conclude(Removal, "%s left the cluster", f.Member)
				f.absent = true
			}
		}
		for _, m := range span.Joined {
			if f := a.beginOnce(m, Join, span.Period); f != nil {
				f.conclude(Join, "%s joined the cluster", f.Member)
			}
		}
	}
}

// beginOnce returns a new finding, or nil if the member has one with this cause. It then narrows the time of that one.
func (a *analyzer) beginOnce(m Member, cause Cause, p Period) *finding {
	f := a.findingOf(m.ID, p.widened(time.Hour, time.Hour), hasCause(cause))
	if f == nil {
		f = a.begin(m.ID, p)
		f.Member = m
		return f
	}
	f.narrow(p)
	return nil
}

// isJoining reports whether a member joins at about this time. A new member reconnects to all peers once it has
// received a raft snapshot, and its promotion may fall into the next span.
func (a *analyzer) isJoining(id joiner.ID, p Period) bool {
	return a.findingOf(id, p.widened(time.Minute, time.Minute), hasCause(Join)) != nil
}

// hasLeft reports whether the member of a span left in it, so that its etcd had to exit.
func (a *analyzer) hasLeft(span Span) bool {
	return a.findingOf(span.Member, span.Period, hasCause(Removal)) != nil
}
