package incident

import (
	"slices"
	"time"
)

// tellElections tells what is left of the changes of the leader. The former leader's own span comes first,
// because it has the evidence.
func (t *teller) tellElections() {
	all := t.all()
	for _, ofLeader := range []bool{true, false} {
		for _, span := range all {
			if span.sawElection() && (span.Leader == span.Member) == ofLeader {
				t.explainElection(span)
			}
		}
	}
}

// disturbance returns a story of that time that can cost a leader its quorum, or nil.
func (t *teller) disturbance(p Period) *story {
	i := slices.IndexFunc(t.stories, func(s *story) bool {
		return s.reach.shares(p) && (s.absent || s.Election || !s.Cause.Ordered() && s.Cause != FullDatabase)
	})
	if i < 0 {
		return nil
	}
	return t.stories[i]
}

func (t *teller) explainElection(seen Span) {
	former := seen.Leader
	s := t.storyOf(former, seen.Period, func(s *story) bool { return s.Cause != FullDatabase })
	if s == nil {
		s = t.disturbance(seen.Period)
	}
	if s != nil {
		s.Election = true
		if l, found := seen.logged(LoggedElection); found && !s.Cause.Ordered() && s.Window.Touches(moment(l.Time)) {
			s.at(l.Time)
		}
		return
	}
	own, told := t.during(former, seen.Period)
	s = t.begin(former, seen.Period)
	s.Election = true
	asked, ours := t.marked(Handover, 0, seen.widened(longStall, 0))
	switch {
	case ours:
		s.conclude(Handover, "elastic-etcd moved the leadership away from %s", s.Member)
		s.at(asked)
	case t.removed(former):
		s.conclude(Removal, "%s gave up the leadership, and has been removed", s.Member)
	case told && own.LateHeartbeats > 0:
		s.explainLateLeader(own, t.heardByPeers(own))
	default:
		s.conclude(Unknown, "%s lost the leadership", s.Member)
		s.Member, s.Peers = Member{}, []Member{s.Member}
		if told {
			s.note("it saw no slow disk, no pause and no lost peer: a short cut looks like this, and so does etcdctl move-leader")
		} else {
			s.note(toldNothing)
		}
	}
	if !s.Cause.Ordered() {
		s.quote(seen, LoggedElection)
	}
}

// explainLateLeader is for a leader whose loop stood still, and that its peers did not lose.
func (s *story) explainLateLeader(own Span, heard bool) {
	late, _ := own.logged(LoggedHeartbeat)
	s.note("it was the leader, and its heartbeats were late")
	s.quote(own, LoggedHeartbeat)
	s.lasted(time.Duration(late.Took))
	switch starved := own.directPauseEvidence(own.timeout()); {
	case len(starved) > 0:
		s.concludePause(own)
		s.Evidence = append(s.Evidence, starved...)
	case s.Lasted > longStall+2*time.Second && heard: // a write that blocks is in no counter of etcd
		s.conclude(SlowDisk, "the disk of %s was slow", s.Member)
		s.note("its peers heard it all the time, so the process ran, and waited for a write")
	default:
		s.conclude(Unknown, "the leader %s stalled", s.Member)
		if own.Syncs.Count > 0 {
			s.note("%s", own.Syncs)
		}
		s.note("that fits a pause of under five seconds, and a disk that blocked a write")
	}
}
