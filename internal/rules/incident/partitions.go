package incident

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// findPartitions finds the members that ran and could not reach others, and reports whether there were any.
func (a *analyzer) findPartitions(e *episode, silent map[joiner.ID]time.Duration) (found bool) {
	// The others also miss a member that is isolated or was the leader, so its view comes first.
	rank := func(id joiner.ID) int {
		lostLeader := e.lostLeaderBehindPartition(e.views[id])
		return slices.Index([]bool{id == e.isolated(), lostLeader && e.views[id].led(), lostLeader, true}, true)
	}
	running := e.others(0, func(s Span) bool { return e.absent[s.Member] == nil })
	slices.SortStableFunc(running, func(x, y joiner.ID) int { return cmp.Compare(rank(x), rank(y)) })
	var named []joiner.ID
	for _, id := range running {
		peers, evidence := e.lostLinks(e.views[id])
		if len(peers) == 0 || slices.Contains(named, id) {
			continue
		}
		own, f := e.views[id], a.begin(id, cmp.Or(e.affected[id], e.Period))
		a.extend(f, e.Period)
		f.Peers, named = a.named(peers), append(append(named, id), peers...)
		f.conclude(LostLink, "%s was cut off from %s", f.Member, list(f.Peers))
		if len(peers) == 1 {
			f.Summary = "the link between " + list(a.named([]joiner.ID{id, peers[0]})) + " was lost"
		}
		if !slices.ContainsFunc(e.members, func(m joiner.ID) bool { return e.views[m].leaderlessFor() < MinStall }) {
			f.Member, f.Peers = Member{}, a.named(e.members)
			f.Summary = list(f.Peers) + " could not reach each other"
		}
		f.addEvidence("%s", evidence)
		if own.unanswered() {
			f.addEvidence("the host of %s sent %d packets that got no answer", a.member(id), own.Unanswered)
		}
		f.quote(own, LoggedElection)
		spans := a.byMember[id]
		f.Ongoing = spans[len(spans)-1].Leaderless && spans[len(spans)-1].Touches(e.Period) && a.downToday(id)
		if d := own.leaderlessFor(); d > 0 && !f.Ongoing {
			f.setLength(d)
		} else if id == e.isolated() && !f.Ongoing {
			f.setLength(silent[id])
		}
	}
	return len(named) > 0
}

// lostLinks returns the running peers that a member could not reach, and what shows that.
func (e *episode) lostLinks(own Span) (peers []joiner.ID, evidence string) {
	those := func(fits func(peer Span, reported bool, id joiner.ID) bool) []joiner.ID {
		return slices.DeleteFunc(slices.Clone(own.Peers), func(id joiner.ID) bool {
			peer, reported := e.views[id]
			return e.absent[id] != nil || !fits(peer, reported, id)
		})
	}
	// A host whose interface is down sends no packet, just like a paused machine. But its etcd gives up on all
	// peers before those give up on it.
	waiting := e.others(own.Member, func(s Span) bool { return s.unanswered() && s.Unheard > 0 && len(s.Lost) == 0 })
	switch {
	case own.lostAllPeers() && len(waiting) > 0 && len(waiting) == len(e.views)-1:
		return own.Peers, "its etcd ran and could connect to no peer, while their packets to it got no answer"
	case e.lostLeaderBehindPartition(own):
		return those(func(peer Span, reported bool, id joiner.ID) bool {
			return id == own.Leader || own.lost(id) || peer.lost(own.Member) || peer.unanswered() || (!reported && own.led())
		}), "etcd ran, and lost contact with the quorum"
	case len(e.absent) > 0:
		return nil, ""
	}
	// Followers exchange next to nothing, so only their connections and probes show a lost link.
	thirdHeardBoth := len(e.others(own.Member, Span.heardAll)) > 0
	return those(func(peer Span, _ bool, id joiner.ID) bool {
		mutual, bothUnanswered := own.lost(id) && peer.lost(own.Member), own.unanswered() && peer.unanswered()
		return (mutual && thirdHeardBoth && own.Unheard > 0) || (bothUnanswered && (mutual || own.RoundTrips[id] > 0))
	}), "both ends ran, and did not get each other's answers"
}

// lostLeaderBehindPartition reports whether a member lost its leader or its leadership while its packets got no answer.
// The peers of a machine that is paused or off see the same in an election, or when the quorum is gone.
func (e *episode) lostLeaderBehindPartition(own Span) bool {
	if !own.unanswered() || !own.missedLeader() || own.Leader == 0 {
		return false
	}
	// The keepalives of a peer that runs behind a partition arrive late, but they arrive.
	peersRan := own.Unheard == 0 || len(e.others(own.Member, func(s Span) bool { return s.unanswered() || s.lost(own.Member) })) > 0
	outlastedElection := own.leaderlessFor() >= longStall && len(e.absent) <= (len(e.members)-1)/2
	othersKeptLeader := len(e.others(own.Member, func(s Span) bool { return !s.missedLeader() })) > 0
	switch {
	case !peersRan:
		return false
	case len(e.absent) > 0:
		return outlastedElection
	}
	return own.led() || outlastedElection || (!own.sawElection() && (!own.Leaderless || othersKeptLeader))
}

// findUnexplained reports the silent members that are left, which are mostly those whose hosts have not reported.
func (a *analyzer) findUnexplained(e *episode, silent map[joiner.ID]time.Duration) {
	for _, id := range e.members {
		refused := len(e.others(id, func(s Span) bool {
			return slices.ContainsFunc(s.Lost, func(l Loss) bool { return l.Peer == id && l.Refused })
		})) > 0
		own, reported := e.views[id]
		witnesses := e.witnesses(id)
		missedByAll := silent[id] > 0 && (len(silent) == 1 || !reported) && e.fitsPause(id, silent)
		lostByAll := len(witnesses) > 1 && len(e.others(id, func(s Span) bool { return s.lost(id) })) > 1 && len(e.others(0, Span.lostAllPeers)) < 2
		held := len(e.others(id, func(s Span) bool { return s.Held == id && s.lost(id) })) > 0
		gone := a.removed(id) && len(own.Lost) == 0 && len(witnesses) > 0
		if e.absent[id] != nil || (!refused && !missedByAll && !lostByAll && !held && !gone) {
			continue
		}
		f := a.beginSilence(e, id, silent[id])
		switch {
		case gone:
			f.conclude(Removal, "%s stopped answering, and has been removed", f.Member)
		case held:
			f.conclude(Stop, "%s stopped while its host had the restart lock", f.Member)
		case reported && !refused:
			f.conclude(Unknown, "%s did not answer its peers", f.Member)
			f.addEvidence("the counters of its host fit both a pause and a network partition")
		default:
			f.conclude(Unknown, "%s did not answer its peers", f.Member)
			if refused {
				f.addEvidence("its host refused connections, so etcd probably did not run there")
			}
			f.addEvidence(notReported)
		}
	}
	a.findUnreachable(e)
	// A connection that is reset comes back at once, and a few seconds of keepalives may be a slow sample.
	noticed := e.others(0, func(s Span) bool {
		return time.Duration(s.Unheard) > longStall+2*time.Second || s.Leaderless || slices.ContainsFunc(s.Lost, func(l Loss) bool { return l.Still })
	})
	if len(noticed) > 0 && len(e.absent) == 0 && len(e.members) > 1 {
		f := a.begin(0, e.Period)
		f.conclude(Unknown, "%s lost contact with other members", list(a.named(noticed)))
		f.addEvidence("what the hosts have reported does not show which of them failed, or which link")
		f.Peers, f.Ongoing = a.named(e.members), e.views[noticed[0]].Leaderless && a.downToday(noticed[0])
	}
}

// findUnreachable reports the members that ran and did not answer their own host, although no peer missed them.
func (a *analyzer) findUnreachable(e *episode) {
	for _, id := range e.others(0, func(s Span) bool { return s.Hung && s.Started.IsZero() && e.absent[s.Member] == nil }) {
		own, f := e.views[id], a.begin(id, e.affected[id])
		f.Ongoing = own.Open && a.downToday(id)
		switch {
		case own.Failure != "":
			f.conclude(Unreachable, "the client port of %s could not be used", f.Member)
			f.addEvidence("etcd ran, and the request of its own host failed: %s", own.Failure)
		case len(e.others(id, Span.heardAll)) > 0:
			f.conclude(Unreachable, "the client port of %s did not answer", f.Member)
			f.addEvidence("the request of its own host timed out, while its peers heard it all the time")
		default:
			f.conclude(Unknown, "etcd on %s ran, and did not answer its own host", f.Member)
		}
		f.closed = own.Closed
	}
}
