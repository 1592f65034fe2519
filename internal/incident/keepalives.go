package incident

import (
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// From etcd 3.5 on, the connection to a silent peer stays up. Its keepalives then tell a pause from a cut: those
// of a member that runs behind a cut arrive late, but a paused one never sends them. They name no sender, so the
// paused member is the one whom all others have missed.

// hush is a time in which members have missed keepalives.
type hush struct {
	Period
	members []joiner.ID
	views   map[joiner.ID]Span // of those that have told
}

func (t *teller) tellMissedKeepalives() {
	for _, id := range t.reporters() {
		for i, span := range t.spans[id] {
			if span.Unheard == 0 || len(span.Lost) > 0 || t.silenceExplained(span.Period) {
				continue
			}
			h := hush{Period: span.Period, members: append([]joiner.ID{id}, span.Peers...), views: map[joiner.ID]Span{}}
			for _, next := range t.spans[id][i+1:] {
				if next.Unheard == 0 || !next.Touches(h.Period) {
					break
				}
				h.To = next.To
			}
			slices.Sort(h.members)
			for _, m := range h.members {
				if view, told := t.during(m, h.Period); told {
					h.views[m] = view
				}
			}
			t.explainHush(h, span.Period)
		}
	}
}

func (t *teller) silenceExplained(p Period) bool {
	return slices.ContainsFunc(t.stories, func(s *story) bool { return (s.absent || s.Cause == LostLink) && s.reach.shares(p) })
}

// those returns the members, other than one, whose views have something.
func (h hush) those(but joiner.ID, has func(Span) bool) []joiner.ID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(h.views)), func(id joiner.ID) bool { return id == but || !has(h.views[id]) })
}

func missedKeepalives(s Span) bool { return s.Unheard > 0 }

// silentFor returns how long the others have missed a member at least.
func (h hush) silentFor(id joiner.ID) (least time.Duration) {
	for i, witness := range h.those(id, missedKeepalives) {
		if unheard := time.Duration(h.views[witness].Unheard); i == 0 || unheard < least {
			least = unheard
		}
	}
	return least
}

// missedByAll reports whether the views fit the silence of one member better than a cut between others.
func (h hush) missedByAll(id joiner.ID) bool {
	witnesses := h.those(id, missedKeepalives)
	if len(witnesses) < min(2, len(h.members)-1) || len(witnesses) < len(h.those(id, func(Span) bool { return true })) {
		return false
	}
	if led := h.views[witnesses[0]].Leader == id; led {
		return len(h.those(id, Span.missedLeader)) > 0 || h.silentFor(id) < 2*h.views[witnesses[0]].timeout()
	}
	return len(h.those(id, Span.missedLeader)) == 0
}

// pauseEvidence returns what shows that a member whom all have missed did not run.
func (h hush) pauseEvidence(id joiner.ID) []string {
	own, told := h.views[id]
	ranMeanwhile := own.unanswered() || own.Leaderless || len(own.Lost) > 0
	heardTheOthers := time.Duration(own.Unheard) < h.silentFor(id)*time.Duration(len(h.members)-1)*3/4
	switch kernelAnswered := len(h.those(id, Span.unanswered)) == 0; {
	case ranMeanwhile || !heardTheOthers:
		return nil
	case kernelAnswered && (told || h.views[h.those(id, missedKeepalives)[0]].Leader != id):
		return []string{"its kernel took their packets meanwhile, so the link was up and the process stood still"}
	case told && (own.Leader != id || own.LateHeartbeats > 0):
		return []string{"their packets got no answer, but its own host sent none in vain, as it would have behind a cut"}
	}
	return nil
}

func (t *teller) explainHush(h hush, onset Period) {
	seenPaused := h.those(0, func(s Span) bool { return len(s.directPauseEvidence(max(h.silentFor(s.Member), longStall)/2)) > 0 })
	for _, id := range seenPaused {
		s := t.beginHush(h, id, onset)
		s.concludePause(h.views[id])
		s.Evidence = append(s.Evidence, h.views[id].directPauseEvidence(longStall/2)...)
	}
	suspects := slices.DeleteFunc(slices.Clone(h.members), func(id joiner.ID) bool { return !h.missedByAll(id) })
	witnesses := h.those(0, missedKeepalives)
	switch {
	case len(seenPaused) > 0:
	case len(suspects) == 1 && len(h.pauseEvidence(suspects[0])) > 0:
		s := t.beginHush(h, suspects[0], onset)
		s.concludePause(h.views[s.about])
		s.Evidence = append(s.Evidence, h.pauseEvidence(s.about)...)
	case len(h.those(0, Span.sawCut)) > 0: // a cut that still lasted at a reading, which tellCuts tells
	case len(suspects) == 1:
		s := t.beginHush(h, suspects[0], onset)
		s.conclude(Unknown, "%s was silent", s.Member)
		if _, told := h.views[s.about]; told {
			s.note("the counters of its host fit both a pause and a cut")
		} else {
			s.note(toldNothing)
		}
	case len(witnesses) > 1 || h.silentFor(0) > longStall+2*time.Second: // less may be a slow reading
		s := t.begin(0, onset)
		s.conclude(Unknown, "%s missed the keepalives of a peer", list(t.named(witnesses)))
		s.note("what the hosts have told does not show whose")
		s.Peers, s.reach, s.absent = t.named(h.members), h.Period, true
		s.lasted(h.silentFor(0))
	}
}

func (t *teller) beginHush(h hush, id joiner.ID, onset Period) *story {
	witnesses := h.those(id, missedKeepalives)
	for _, witness := range witnesses {
		onset = onset.overlap(h.views[witness].Period)
		if onset.Length() < 0 {
			onset = Period{onset.To, onset.From}
		}
	}
	s := t.begin(id, onset)
	own, told := h.views[id]
	s.reach, s.absent = h.Period, true
	if told {
		s.reach = s.reach.union(own.Period)
	}
	last := t.spans[id]
	s.Ongoing = t.away(id) && (own.Open || !told && (len(last) == 0 || last[len(last)-1].To.Before(h.To)))
	if len(witnesses) > 0 {
		s.note("%s got none of its keepalives for %s", list(t.named(witnesses)), about(h.silentFor(id)))
	}
	s.quote(own, LoggedHeartbeat)
	s.lasted(h.silentFor(id))
	s.Window.To = later(s.Window.To, h.To)
	return s
}
