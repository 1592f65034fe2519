package incident

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// cutPackets is a number of unanswered packets that a cut of three seconds exceeds: etcd has two streams to
// each peer, and the kernel repeats a segment four times in that time.
const cutPackets = 6

// unanswered reports whether the host sent packets in vain. They may be those of any program, so this is
// evidence only together with something that etcd has felt.
func (s Span) unanswered() bool { return s.Unanswered >= cutPackets }

func (s Span) missedLeader() bool { return s.LeaderChanges > 0 || s.Leaderless }

// sawCut reports whether the member ran and lost its leader, or the leadership, while its packets got no answer.
// The followers of a paused machine see the same in an election, so there only the leader's own view counts.
func (s Span) sawCut() bool {
	return s.unanswered() && s.missedLeader() && s.Leader != 0 && (s.Leader == s.Member || !s.sawElection())
}

// tellLinksDown tells of the hosts whose own interface was down. They send no packet, just as a paused machine.
// But their etcd runs, and gives up on all peers before those give up on it.
func (t *teller) tellLinksDown() {
	for _, own := range t.all() {
		if len(own.Peers) < 2 || len(own.Lost) < len(own.Peers) || own.Hung || t.silenceExplained(own.Period) {
			continue
		}
		told, waiting := 0, 0
		for _, id := range own.Peers {
			if seen, has := t.during(id, own.Period); has {
				told++
				if seen.unanswered() && seen.Unheard > 0 && len(seen.Lost) == 0 {
					waiting++
				}
			}
		}
		if told > 0 && waiting == told {
			s := t.begin(own.Member, own.Period)
			s.concludeCut(t.named(own.Peers))
			s.note("its etcd ran, and could connect to no peer, while their packets to it got no answer")
			s.absent = true
		}
	}
}

// tellCuts tells of the lost links that the connections have survived. The leader's view comes first: behind its
// cut, the followers miss it, too.
func (t *teller) tellCuts() {
	all := t.all()
	for _, ofLeader := range []bool{true, false} {
		for _, span := range all {
			if span.sawCut() && (span.Leader == span.Member) == ofLeader && !t.silenceExplained(span.Period) && !t.leaderMayHaveFailed(span) {
				t.explainCut(span)
			}
		}
	}
	// Followers exchange next to nothing, so only their probes of the round trip feel a cut.
	for _, span := range all {
		for _, peer := range span.Peers {
			other, _ := t.during(peer, span.Period)
			if span.RoundTrips[peer] > 0 && span.unanswered() && other.unanswered() && !t.silenceExplained(span.Period) && t.disturbance(span.Period) == nil {
				s := t.beginCut(span, []joiner.ID{peer})
				s.note("a round trip between them took %s or more", about(time.Duration(span.RoundTrips[peer])))
			}
		}
	}
}

// leaderMayHaveFailed reports whether a follower is still without a leader, and no other member is known to have kept it.
func (t *teller) leaderMayHaveFailed(span Span) bool {
	keptIt := slices.ContainsFunc(span.Peers, func(id joiner.ID) bool {
		other, told := t.during(id, span.Period)
		return told && !other.missedLeader()
	})
	return span.Leader != span.Member && span.Leaderless && !keptIt
}

func (t *teller) explainCut(own Span) {
	peers := slices.DeleteFunc(slices.Clone(own.Peers), func(id joiner.ID) bool {
		other, told := t.during(id, own.Period)
		return id != own.Leader && !other.unanswered() && (told || own.Leader != own.Member)
	})
	if len(peers) == 0 { // nobody missed the leader's packets, so they were those of another program
		return
	}
	s := t.beginCut(own, peers)
	if own.Leader == own.Member {
		s.note("it lost the leadership")
	} else {
		s.note("it ran, and missed the leader")
	}
	s.quote(own, LoggedElection)
	if own.Leaderless { // its next spans belong to this cut
		var back bool
		s.reach.To, back = t.leaderFound(own)
		s.Ongoing = !back && t.away(own.Member)
	}
}

// leaderFound returns the end of the span in which a member without a leader has one again.
func (t *teller) leaderFound(own Span) (_ time.Time, back bool) {
	for _, next := range t.spans[own.Member] {
		if next.To.After(own.To) && (next.LeaderChanges > 0 || next.End != nil) {
			return next.To, true
		}
	}
	return own.To.Add(time.Hour), false
}

func (t *teller) beginCut(own Span, peers []joiner.ID) *story {
	s := t.begin(own.Member, own.Period)
	s.concludeCut(t.named(peers))
	s.noteUnanswered(own)
	return s
}

func (s *story) noteUnanswered(own Span) {
	s.note("its host sent %d packets that got no answer", own.Unanswered)
}
