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

// hush is one span in which a member has missed keepalives. Its neighbours may have other causes.
type hush struct {
	Period
	members []joiner.ID
	views   map[joiner.ID]Span // of those that have told
}

func (t *teller) tellMissedKeepalives() {
	for _, id := range t.reporters() {
		for _, span := range t.spans[id] {
			if span.Unheard == 0 || len(span.Lost) > 0 || t.silenceExplained(span.Period) {
				continue
			}
			h := hush{Period: span.Period, members: append([]joiner.ID{id}, span.Peers...), views: map[joiner.ID]Span{}}
			slices.Sort(h.members)
			for _, m := range h.members {
				if view, told := t.during(m, h.Period); told {
					h.views[m] = view
				}
			}
			before := len(t.stories)
			t.explainHush(h)
			t.joinToEarlier(before)
		}
	}
}

// joinToEarlier makes one story of a silence that goes on from span to span. The first n stories are older.
func (t *teller) joinToEarlier(n int) {
	if len(t.stories) != n+1 {
		return
	}
	last := t.stories[n]
	for _, s := range t.stories[:n] {
		goesOn := s.absent && s.about == last.about && s.Cause == last.Cause && s.reach.Touches(last.reach)
		if goesOn && last.Lasted >= last.Window.Length()/2 {
			s.reach.To, s.Window.To, s.Ongoing = last.reach.To, last.Window.To, last.Ongoing
			s.Lasted += last.Lasted
			t.stories = t.stories[:n]
			return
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

// silentFor returns for how long the others have missed keepalives at most. One may have seen only a part.
func (h hush) silentFor(id joiner.ID) (most time.Duration) {
	for _, witness := range h.those(id, missedKeepalives) {
		most = max(most, time.Duration(h.views[witness].Unheard))
	}
	return most
}

// missedByAll reports whether the views fit the silence of one member better than a cut between others.
func (h hush) missedByAll(id joiner.ID) bool {
	witnesses := h.those(id, missedKeepalives)
	if len(witnesses) < min(2, len(h.members)-1) || len(witnesses) < len(h.those(id, func(Span) bool { return true })) {
		return false
	}
	// Each member misses all pauses but its own. So the one that has missed most was not paused.
	if time.Duration(h.views[id].Unheard) > h.silentFor(id)-longStall {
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
	switch kernelAnswered := len(h.those(id, Span.unanswered)) == 0; {
	case ranMeanwhile:
		return nil
	case kernelAnswered && (told || h.views[h.those(id, missedKeepalives)[0]].Leader != id):
		return []string{"its kernel took their packets meanwhile, so the link was up and the process stood still"}
	case told && (own.Leader != id || own.LateHeartbeats > 0):
		return []string{"their packets got no answer, but its own host sent none in vain, as it would have behind a cut"}
	}
	return nil
}

func (t *teller) explainHush(h hush) {
	seenPaused := h.those(0, func(s Span) bool { return len(s.directPauseEvidence(max(h.silentFor(s.Member), longStall)/2)) > 0 })
	for _, id := range seenPaused {
		s := t.beginHush(h, id)
		s.concludePause(h.views[id])
		s.Evidence = append(s.Evidence, h.views[id].directPauseEvidence(longStall/2)...)
	}
	suspects := slices.DeleteFunc(slices.Clone(h.members), func(id joiner.ID) bool { return !h.missedByAll(id) })
	witnesses := h.those(0, missedKeepalives)
	switch {
	case len(seenPaused) > 0:
	case len(suspects) == 1 && len(h.pauseEvidence(suspects[0])) > 0:
		s := t.beginHush(h, suspects[0])
		s.concludePause(h.views[s.about])
		s.Evidence = append(s.Evidence, h.pauseEvidence(s.about)...)
	case len(h.those(0, Span.sawCut)) > 0: // a cut that still lasted at a reading, which tellCuts tells
	case len(suspects) == 1:
		s := t.beginHush(h, suspects[0])
		s.conclude(Unknown, "%s was silent", s.Member)
		if _, told := h.views[s.about]; told {
			s.note("the counters of its host fit both a pause and a cut")
		} else {
			s.note(toldNothing)
		}
	case len(witnesses) > 1 || h.silentFor(0) > longStall+2*time.Second: // less may be a slow reading
		s := t.begin(0, h.Period)
		s.conclude(Unknown, "%s missed the keepalives of a peer", list(t.named(witnesses)))
		s.note("what the hosts have told does not show whose")
		s.Peers, s.reach, s.absent = t.named(h.members), h.Period, true
		s.lasted(min(h.silentFor(0), h.Length()))
	}
}

func (t *teller) beginHush(h hush, id joiner.ID) *story {
	witnesses, onset := h.those(id, missedKeepalives), h.Period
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
	silent := h.silentFor(id) - time.Duration(own.Unheard)
	if outlastsSpan := own.Hung || own.Length() > 3*h.Length(); outlastsSpan && len(witnesses) > 0 {
		seen, _ := t.during(witnesses[0], own.Period)
		silent = max(silent, time.Duration(seen.Unheard))
	}
	if len(witnesses) > 0 {
		s.note("%s got none of its keepalives for %s", list(t.named(witnesses)), about(silent))
	}
	s.quote(own, LoggedHeartbeat)
	s.lasted(max(silent, 0))
	s.Window.To = later(s.Window.To, h.To)
	return s
}
