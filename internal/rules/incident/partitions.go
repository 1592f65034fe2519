package incident

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// findPartitions adds findings for the members that were running but could not reach others. It reports whether there
// were any.
func (a *analyzer) findPartitions(e *episode, silent map[joiner.ID]time.Duration) (found bool) {
	// Both sides of a partition lose contact. Start with the member that was most likely cut off. That is a member that
	// lost all peers, or otherwise the former leader.
	rank := func(id joiner.ID) int {
		lostLeader := e.lostLeaderBehindPartition(e.views[id])
		return slices.Index([]bool{id == e.isolatedMember(), lostLeader && e.views[id].wasLeader(), lostLeader, true}, true)
	}

	running := e.membersWhere(0, func(s Span) bool { return e.absent[s.Member] == nil })
	slices.SortStableFunc(running, func(x, y joiner.ID) int { return cmp.Compare(rank(x), rank(y)) })
	var explained []joiner.ID
	for _, id := range running {
		peers, evidence := e.lostLinks(e.views[id])
		if len(peers) == 0 || slices.Contains(explained, id) {
			continue
		}
		own, f := e.views[id], a.addFinding(id, cmp.Or(e.faultPeriods[id], e.Period))
		a.extendScope(f, e.Period)
		f.Peers = a.membersByName(peers)
		explained = append(append(explained, id), peers...)
		a.concludePartition(e, f, id, peers)
		f.addEvidence("%s", evidence)
		if own.hasUnackedPackets() {
			f.addEvidence("the host of %s sent %d packets that got no answer", a.member(id), own.Unanswered)
		}
		f.quoteLog(own, LoggedElection)
		// A member that had a leader in between may have lost it again for another reason.
		since, leaderless := a.leaderlessSince(id, e)
		isSameFault := since.hasUnackedPackets() || !since.From.After(e.faultPeriods[id].From)
		f.Ongoing = leaderless && isSameFault
		if d := own.leaderlessFor(); d > 0 && !f.Ongoing {
			f.setLength(d)
		} else if id == e.isolatedMember() && !f.Ongoing {
			f.setLength(silent[id])
		}
	}

	return len(explained) > 0
}

// concludePartition says which members were separated, given that the member id could not reach peers.
func (a *analyzer) concludePartition(e *episode, f *finding, id joiner.ID, peers []joiner.ID) {
	f.conclude(LostLink, "%s was cut off from %s", f.Member, joinNames(f.Peers))
	anyKeptLeader := slices.ContainsFunc(e.members, func(m joiner.ID) bool { return e.views[m].leaderlessFor() < MinStall })
	switch {
	case !anyKeptLeader && e.separatedAlone(id):
		// Without pre-vote, a member that returns with a higher term deposes the leader, and can do so repeatedly.
		f.Summary += ", which also lost their leader"
	case !anyKeptLeader:
		f.Member, f.Peers = Member{}, a.membersByName(e.members)
		f.Summary = joinNames(f.Peers) + " could not reach each other"
	case len(peers) == 1:
		f.Summary = "the link between " + joinNames(a.membersByName([]joiner.ID{id, peers[0]})) + " was lost"
	}
}

// separatedAlone reports whether the member id lost its connections to all peers, and they lost none to each other.
func (e *episode) separatedAlone(id joiner.ID) bool {
	lostAnother := func(s Span) bool {
		return slices.ContainsFunc(s.Lost, func(l Disconnect) bool { return l.Peer != id })
	}
	return id == e.isolatedMember() && len(e.membersWhere(id, lostAnother)) == 0
}

// lostLinks returns the running peers that a member could not reach, and the evidence for that.
func (e *episode) lostLinks(own Span) (peers []joiner.ID, evidence string) {
	peersWhere := func(matches func(peer Span, reported bool, id joiner.ID) bool) []joiner.ID {
		return filter.Keep(own.Peers, func(id joiner.ID) bool {
			peer, reported := e.views[id]
			return e.absent[id] == nil && matches(peer, reported, id)
		})
	}

	switch {
	case e.hadInterfaceDown(own):
		return own.Peers, "its etcd was running but could not connect to any peer, and the peers' packets to it got no answer"
	case e.lostLeaderBehindPartition(own):
		return peersWhere(func(peer Span, reported bool, id joiner.ID) bool {
			unreportedFollower := !reported && own.wasLeader()
			return id == own.Leader || own.lostConnectionTo(id) || peer.lostConnectionTo(own.Member) || peer.hasUnackedPackets() || unreportedFollower
		}), "etcd was running, but lost contact with the quorum"
	case len(e.absent) > 0:
		return nil, ""
	}

	// Followers send each other almost no data, so a partition between two of them shows only in their connections and
	// in their round-trip probes.
	thirdHeardBoth := len(e.membersWhere(own.Member, Span.heardAllPeers)) > 0
	return peersWhere(func(peer Span, _ bool, id joiner.ID) bool {
		mutual, bothUnanswered := own.lostConnectionTo(id) && peer.lostConnectionTo(own.Member), own.hasUnackedPackets() && peer.hasUnackedPackets()
		confirmedByThird := mutual && thirdHeardBoth && own.MissedKeepalives > 0
		noticedByEtcd := mutual || own.RoundTrips[id] > 0
		confirmedByKernels := bothUnanswered && noticedByEtcd
		return confirmedByThird || confirmedByKernels
	}), "both members were running, but did not receive each other's replies"
}

// hadInterfaceDown reports whether the network interface of a member's host was down. Such a host sends no packets,
// just like a paused machine. The difference is that its etcd keeps running.
func (e *episode) hadInterfaceDown(own Span) bool {
	waiting := e.membersWhere(own.Member, func(s Span) bool { return s.hasUnackedPackets() && s.MissedKeepalives > 0 })
	if !own.lostAllPeers() || len(waiting) == 0 || len(waiting) < len(e.views)-1 {
		return false
	}

	// Some releases of etcd close a peer connection on which nothing has arrived for longStall (a read timeout). If the
	// peers have lost no connection, they have no such timeout, so only a running etcd can have dropped its own.
	if len(e.membersWhere(own.Member, func(s Span) bool { return len(s.Lost) > 0 })) == 0 {
		return true
	}

	// With a read timeout, all connections are dropped after a pause too. But a paused follower does not miss its
	// leader, and a paused leader is late with its heartbeats.
	missedLeader := !own.wasLeader() && own.lostItsLeader() && !own.sawElection()
	steppedDownInTime := own.wasLeader() && own.lostItsLeader() && own.LateHeartbeats == 0
	keptRunning := e.ranWithoutLeader(own.Member, longStall) || missedLeader || steppedDownInTime
	return keptRunning && !own.hasUnackedPackets() && e.separatedAlone(own.Member)
}

// lostLeaderBehindPartition reports whether a partition made a member lose its leader or its leadership. Unacknowledged
// packets alone do not prove that. If a machine is paused or powered off, its peers have unacknowledged packets too,
// and they are also without a leader during the election or if the quorum is gone.
func (e *episode) lostLeaderBehindPartition(own Span) bool {
	if !own.hasUnackedPackets() || !own.lostItsLeader() || own.Leader == 0 {
		return false
	}

	// If a peer keeps running during a partition, its keepalives are delayed, but they do arrive afterwards.
	// A lost connection is no sign of that if the peer has lost all others too, as it does when it wakes after a longStall.
	ran := func(s Span) bool {
		return s.hasUnackedPackets() || (s.lostConnectionTo(own.Member) && !s.lostAllPeers())
	}

	peersRan := own.MissedKeepalives == 0 || len(e.membersWhere(own.Member, ran)) > 0
	outlastedElection := own.leaderlessFor() >= longStall && len(e.absent) <= (len(e.members)-1)/2
	othersKeptLeader := len(e.membersWhere(own.Member, func(s Span) bool { return !s.lostItsLeader() })) > 0
	switch {
	case !peersRan:
		return false
	case len(e.absent) > 0:
		return outlastedElection
	}

	leaderSurvived := !own.Leaderless || othersKeptLeader
	lostLeaderAlone := !own.sawElection() && leaderSurvived
	return own.wasLeader() || outlastedElection || lostLeaderAlone
}

// findUnexplained adds findings for the silent members that no other rule has explained. Most often, their hosts have
// not uploaded any samples.
func (a *analyzer) findUnexplained(e *episode, silent map[joiner.ID]time.Duration) {
	for _, id := range e.members {
		refused := len(e.membersWhere(id, func(s Span) bool {
			return slices.ContainsFunc(s.Lost, func(l Disconnect) bool { return l.Peer == id && l.Refused })
		})) > 0
		own, reported := e.views[id]
		witnesses := e.witnesses(id)
		isSuspect := len(silent) == 1 || !reported
		missedByAll := silent[id] > 0 && isSuspect && e.fitsPause(id, silent) && !a.mayHaveBeenLeftAlone(e, id)
		lostByAll := len(witnesses) > 1 && len(e.membersWhere(id, func(s Span) bool { return s.lostConnectionTo(id) })) > 1 &&
			len(e.membersWhere(0, Span.lostAllPeers)) < 2
		hadRestartLock := len(e.membersWhere(id, func(s Span) bool { return s.LockHolder == id && s.lostConnectionTo(id) })) > 0
		gone := a.isRemoved(id) && len(own.Lost) == 0 && len(witnesses) > 0
		wasSilent := refused || missedByAll || lostByAll || hadRestartLock || gone
		ranAndWasHeard := e.ranWithoutLeader(id, longStall) && !own.hasUnackedPackets() && len(own.Lost) == 0
		if e.absent[id] != nil || !wasSilent || ranAndWasHeard {
			continue
		}
		f := a.addUnreachable(e, id, silent[id])
		lostContact := func(s Span) bool { return s.lostConnectionTo(id) || s.hasUnackedPackets() }
		switch {
		case hadRestartLock:
			f.conclude(Stop, "%s stopped while its host held the restart lock", f.Member)
		case gone && (silent[id] >= longStall || len(e.membersWhere(id, lostContact)) > 0):
			f.concludeLostAndRemoved()
		case gone: // its peers missed only a few keepalives, as they do on a busy host
			f.conclude(Removal, "%s has been removed", f.Member)
		case reported && !refused:
			f.conclude(Unknown, "%s did not answer its peers", f.Member)
			f.addEvidence("the counters of its host are consistent with both a pause and a network partition")
		default:
			f.conclude(Unknown, "%s did not answer its peers", f.Member)
			if refused {
				f.addEvidence("its host refused connections, so etcd was probably not running there")
			}
			f.addEvidence(notReported)
		}
	}

	a.findUnreachable(e)
	// Ignore minor symptoms. A connection that was reset is back immediately, and a few seconds of missed keepalives
	// may only mean that the sample was slow.
	noticed := e.membersWhere(0, func(s Span) bool {
		stillDisconnected := slices.ContainsFunc(s.Lost, func(l Disconnect) bool { return l.StillDisconnected })
		return time.Duration(s.MissedKeepalives) > longStall+2*time.Second || s.Leaderless || stillDisconnected
	})

	if len(noticed) > 0 && len(e.absent) == 0 && len(e.members) > 1 {
		f := a.addFinding(0, e.Period)
		f.conclude(Unknown, "%s lost contact with other members", joinNames(a.membersByName(noticed)))
		f.addEvidence("the history does not show which member or link failed")
		f.Peers = a.membersByName(e.members)
		_, f.Ongoing = a.leaderlessSince(noticed[0], e)
	}
}

// concludeLostAndRemoved explains a member that failed before it was removed. A member that leaves answers its peers
// until its removal.
func (f *finding) concludeLostAndRemoved() {
	f.conclude(Unknown, "%s stopped answering, and has been removed since", f.Member)
	f.addEvidence("the history does not show that its host stopped etcd, so the host may have crashed or lost its network")
	f.Remedy = advice.Of("If its host still exists, read the logs of etcd and of the kernel there.")
}

// mayHaveBeenLeftAlone reports whether a leader whose host has no samples may be the only member that kept running. If
// its followers were paused, they have missed each other's keepalives and have seen an election, just as if it had been
// paused itself.
func (a *analyzer) mayHaveBeenLeftAlone(e *episode, id joiner.ID) bool {
	_, reported := e.views[id]
	wasLeader := len(e.membersWhere(id, func(s Span) bool { return s.Leader == id })) > 0
	peerWasPaused := len(e.membersWhere(id, func(s Span) bool { return s.Stopped })) > 0
	return !reported && wasLeader && (peerWasPaused || !a.isDownNow(id))
}

// findUnreachable adds findings for the members that were running and in contact with their peers, but did not answer
// requests from their own host.
func (a *analyzer) findUnreachable(e *episode) {
	for _, id := range e.membersWhere(0, func(s Span) bool { return s.Hung && s.Started.IsZero() && e.absent[s.Member] == nil }) {
		own, f := e.views[id], a.addFinding(id, e.faultPeriods[id])
		f.Ongoing = own.StillHung && a.isDownNow(id)
		switch {
		case own.Failure != "":
			f.conclude(Unreachable, "the client port of %s could not be used", f.Member)
			f.addEvidence("etcd was running, but a request from its own host failed: %s", own.Failure)
		case len(e.membersWhere(id, Span.heardAllPeers)) > 0:
			f.conclude(Unreachable, "the client port of %s did not answer", f.Member)
			f.addEvidence("a request from its own host timed out, while its peers kept receiving its keepalives")
		default:
			f.conclude(Unknown, "etcd on %s was running, but did not answer requests from its own host", f.Member)
		}
		f.portClosed = own.Closed
	}
}
