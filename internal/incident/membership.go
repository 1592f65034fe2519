package incident

import (
	"slices"
	"time"
)

// tellMembership reports the voters that have left or joined a group, each once although every host sees it.
func (t *teller) tellMembership() {
	for _, span := range t.all() {
		for _, m := range span.Left {
			if s := t.beginOnce(m, Removal, span.Period); s != nil {
				s.conclude(Removal, "%s left the cluster", s.Member)
				s.absent = true
			}
		}
		for _, m := range span.Joined {
			if s := t.beginOnce(m, Join, span.Period); s != nil {
				s.conclude(Join, "%s joined the cluster", s.Member)
			}
		}
	}
}

// beginOnce returns a new story, or nil if the member has one with this cause. It then narrows the time of that one.
func (t *teller) beginOnce(m Member, cause Cause, p Period) *story {
	i := slices.IndexFunc(t.stories, func(s *story) bool { return s.about == m.ID && s.Cause == cause })
	if i < 0 {
		s := t.begin(m.ID, p)
		s.Member = m
		return s
	}
	if s := t.stories[i]; s.Window.Touches(p) {
		s.Window = s.Window.overlap(p)
		s.Time = s.Window.middle()
	}
	return nil
}

// isOfJoin reports whether a connection that came back was lost during the join of one of its ends. A new
// member reconnects to all peers once it has received a raft snapshot.
func (t *teller) isOfJoin(o *outage) bool {
	isJoin := func(s *story) bool { return s.Cause == Join }
	around := o.onset.widened(time.Minute, time.Minute) // the promotion may fall into the next span
	return !o.still && (t.storyOf(o.peer, around, isJoin) != nil || t.storyOf(o.witness, around, isJoin) != nil)
}

// hasLeft reports whether the member of a span left in it, so that its etcd had to exit.
func (t *teller) hasLeft(span Span) bool {
	return t.storyOf(span.Member, span.Period, func(s *story) bool { return s.Cause == Removal }) != nil
}
