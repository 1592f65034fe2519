package incident

import (
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// episode is a continuous series of spans in which some member lost contact with a peer or with its leader.
type episode struct {
	Period
	members []joiner.ID
	// views has each member's view of the episode, which is its spans merged into one. A member without spans has no
	// entry.
	views map[joiner.ID]Span
	// faultPeriods has, for each member, the period covered by its spans that show the fault.
	faultPeriods map[joiner.ID]Period
	// absent has the members that are known not to have been running.
	absent map[joiner.ID]*finding
}

// explainEpisodes finds out why members lost contact with each other.
func (a *analyzer) explainEpisodes() {
	for _, e := range a.episodes() {
		a.fillViews(e)
		silent := e.silentTimes()
		a.estimateExitTime(e, silent)
		a.findPauses(e, silent)
		if !a.findPartitions(e, silent) {
			a.findUnexplained(e, silent)
		}
	}

	// A peer that is down for days appears in only two spans: when the connection is lost, and when it is back. Extend
	// the finding from the first to the second.
	for _, span := range a.sortedSpans {
		for _, l := range span.Lost {
			if l.Since.IsZero() {
				continue
			}
			if f := a.findingOf(l.Peer, Period{l.Since, l.Since.Add(time.Minute)}, isAbsence); f != nil && !f.exited && span.From.After(f.scope.To) {
				f.Ongoing = false
				f.neverReturned = f.neverReturned && l.StillDisconnected
				f.Window.To = span.To
				f.setLength(span.middle().Sub(f.Time))
				a.extendScope(f, span.Period)
			}
		}
	}
}

func (a *analyzer) episodes() (all []*episode) {
	for _, span := range a.sortedSpans {
		continues := len(all) > 0 && span.Touches(all[len(all)-1].Period)
		onlyReconnects := len(span.Lost) > 0 && !slices.ContainsFunc(span.Lost, func(l Disconnect) bool { return l.Since.IsZero() })
		faultIsOver := onlyReconnects && !continues
		if !span.sawNetworkFault() || faultIsOver {
			continue
		}
		if !continues {
			all = append(all, &episode{Period: span.Period, faultPeriods: map[joiner.ID]Period{}})
		}
		e := all[len(all)-1]
		e.Period, e.members = e.union(span.Period), slices.Concat(e.members, span.Peers, []joiner.ID{span.Member})
		for _, l := range span.Lost {
			e.members = append(e.members, l.Peer)
		}
		e.members = slices.Compact(slices.Sorted(slices.Values(e.members)))
		if before, found := e.faultPeriods[span.Member]; found {
			span.From = before.From
		}
		e.faultPeriods[span.Member] = span.Period
	}

	return all
}

// fillViews sets the views of an episode, and its absent members. It drops the lost connections that an exit or a join
// explains.
func (a *analyzer) fillViews(e *episode) {
	e.views, e.absent = map[joiner.ID]Span{}, map[joiner.ID]*finding{}
	for _, id := range e.members {
		if f := a.findingOf(id, e.Period, isAbsence); f != nil {
			e.absent[id] = f
		}
	}

	for _, id := range e.members {
		view, reported := a.mergedSpan(id, e.Period)
		view.Lost = filter.Drop(view.Lost, func(l Disconnect) bool {
			if e.absent[l.Peer] != nil {
				return true
			}
			if l.StillDisconnected {
				return false
			}
			return view.isOfNewPeer(l) || a.isJoining(l.Peer, e.Period) || a.isJoining(id, e.Period)
		})
		if reported && e.absent[id] == nil {
			e.views[id] = view
		}
	}
}

// membersWhere returns the members whose views match a condition, without the member given in except. To exclude none,
// pass 0.
func (e *episode) membersWhere(except joiner.ID, matches func(Span) bool) []joiner.ID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(e.views)), func(id joiner.ID) bool { return id == except || !matches(e.views[id]) })
}

// hasCounters reports whether etcd answered the sample at the end of the span. Otherwise its counters are unknown.
func (s Span) hasCounters() bool { return !s.StillHung }

func (s Span) lostConnectionTo(peer joiner.ID) bool {
	return slices.ContainsFunc(s.Lost, func(l Disconnect) bool { return l.Peer == peer })
}

// isOfNewPeer reports whether the peer of a lost connection had first connected during the span. Outside a group,
// that is the only sign of a join.
func (s Span) isOfNewPeer(l Disconnect) bool {
	wasKnown := slices.Contains(s.Peers, l.Peer) || !l.Since.IsZero()
	return len(s.Peers) > 0 && !wasKnown
}

func (s Span) lostAllPeers() bool {
	return len(s.Peers) > 1 && !slices.ContainsFunc(s.Peers, func(id joiner.ID) bool { return !s.lostConnectionTo(id) })
}

// witnesses returns the members that lost contact with the member id. It returns nil if any member stayed in contact
// with it. Keepalives are not counted per sender, so a member that missed some without losing a connection counts as a
// witness for every peer.
func (e *episode) witnesses(id joiner.ID) []joiner.ID {
	missed := e.membersWhere(id, func(s Span) bool { return s.lostConnectionTo(id) || s.missedKeepalivesOnly() })
	if len(missed) < len(e.membersWhere(id, Span.hasCounters)) {
		return nil
	}
	return missed
}

// isolatedMember returns the member that lost its connections to all peers. It returns 0 unless there is exactly one.
func (e *episode) isolatedMember() joiner.ID {
	if found := e.membersWhere(0, Span.lostAllPeers); len(found) == 1 {
		return found[0]
	}
	return 0
}

// frozenMember returns the member whose whole machine appears to have been frozen: all other members had unacknowledged
// packets, and only this member had none. It returns 0 unless there is exactly one, or if that one kept running.
func (e *episode) frozenMember() joiner.ID {
	quiet := e.membersWhere(0, func(s Span) bool { return !s.hasUnackedPackets() })
	if len(quiet) == 1 && len(e.views) > 2 && len(e.views) == len(e.members) && !e.ranWithoutLeader(quiet[0], longStall) {
		return quiet[0]
	}
	return 0
}

// ranWithoutLeader reports whether a member noticed that it had no leader, which a paused member cannot do. Either its
// log shows that for longer than minDuration, or a sample does. Without a log, it is enough that the member lost its
// leader and missed keepalives, although the network worked and the leader noticed nothing.
func (e *episode) ranWithoutLeader(id joiner.ID, minDuration time.Duration) bool {
	own := e.views[id]
	leader, reported := e.views[own.Leader]
	leaderNoticedNothing := reported && leader.hasCounters() && !leader.lostItsLeader() && own.NextLeader == own.Leader
	networkWorked := len(e.membersWhere(0, Span.hasUnackedPackets)) == 0
	missedLeader := len(own.Events) == 0 && own.LeaderChanges > 0 && own.MissedKeepalives > 0
	return own.Leaderless || own.leaderlessFor() > minDuration || (missedLeader && networkWorked && leaderNoticedNothing)
}

// keepaliveError is the measurement error of a duration that is derived from missed keepalives.
const keepaliveError = 4 * time.Second

// silentTimes returns for how long each member sent no keepalives. etcd sends them even if its disk hangs.
//
// Each member only knows the sum of the keepalives that it missed from all peers. Its own pause adds nothing to that
// sum, because its kernel buffers what arrives in the meantime. So a member was silent for the total of all silences,
// minus what it missed itself.
//
// For example, if three members are paused for 15 s, each misses 30 s. Every silence is counted by two members, so the
// total is 90 s / 2 = 45 s, and each member was silent for 45 s - 30 s.
func (e *episode) silentTimes() map[joiner.ID]time.Duration {
	missed := map[joiner.ID]time.Duration{}
	var all, most time.Duration
	for _, id := range e.membersWhere(0, Span.hasCounters) {
		missed[id] = time.Duration(e.views[id].MissedKeepalives)
		if id == e.isolatedMember() || id == e.frozenMember() { // their kernels did not buffer anything
			missed[id] = 0
		}
		all += missed[id]
		most = max(most, missed[id])
	}

	total := most
	if len(missed) == len(e.members) && len(missed) > 1 {
		total = all / time.Duration(len(missed)-1)
	}

	// If a view is missing, or the counts are inconsistent, assume as few faults as possible.
	countsAreConsistent := len(missed) == len(e.members) && total >= most-keepaliveError/2
	total = max(total, most)
	// If several members were silent, everyone has missed keepalives, and a member that kept running has missed them all.
	// If the counts add up in that way, none is incomplete, no matter when the spans end.
	allMissedSome := len(missed) == len(e.members) && !slices.Contains(slices.Collect(maps.Values(missed)), 0)
	countsAddUp := allMissedSome && (all-most*time.Duration(len(missed)-1)).Abs() <= keepaliveError
	silent := map[joiner.ID]time.Duration{}
	rest := total
	for id, d := range missed {
		noise := keepaliveError
		// A member may have missed less than another only because its spans end earlier.
		missedLess := most-d > keepaliveError
		mayBeIncomplete := d > 0 || len(missed) < len(e.members)
		if missedLess && mayBeIncomplete && !countsAddUp {
			noise += max(e.To.Sub(e.views[id].To), 0) + most/20
			if !countsAreConsistent {
				noise += keepaliveError
			}
		}
		if total-d > noise {
			silent[id], rest = total-d, rest-(total-d)
		}
	}

	uncounted := filter.Drop(e.members, func(id joiner.ID) bool { _, has := missed[id]; return has })
	if len(uncounted) == 1 && rest > 0 {
		silent[uncounted[0]] = rest
	}

	return silent
}

// estimateExitTime estimates the time of an exit that is not in any log, from when the member's keepalives stopped.
func (a *analyzer) estimateExitTime(e *episode, silent map[joiner.ID]time.Duration) {
	exits := a.findingsIn(e.Period, func(f *finding) bool { return f.exited })
	if len(exits) != 1 || exits[0].Exact || silent[exits[0].memberID] == 0 {
		return
	}

	f, witnesses := exits[0], e.membersWhere(0, func(s Span) bool { return s.MissedKeepalives > 0 })
	silentUntil := e.faultPeriods[slices.MaxFunc(witnesses, func(x, y joiner.ID) int { return int(e.views[x].MissedKeepalives - e.views[y].MissedKeepalives) })].To
	if !f.restartedAt.IsZero() {
		silentUntil = earlier(silentUntil, f.restartedAt)
	}

	f.Time = later(silentUntil.Add(-silent[f.memberID]), f.Window.From)
	if !f.restartedAt.IsZero() {
		f.setLength(max(f.restartedAt.Sub(f.Time), 0))
	}
}

// addUnreachable adds a finding about a member with which the others lost contact.
func (a *analyzer) addUnreachable(e *episode, id joiner.ID, silent time.Duration) *finding {
	witnesses := e.witnesses(id)
	f := a.addFinding(id, e.Period)
	for _, witness := range witnesses {
		f.narrowWindow(e.faultPeriods[witness])
	}

	own, reported := e.views[id]
	spans := a.byMember[id]
	noneSince := len(spans) == 0 || spans[len(spans)-1].To.Before(e.To)
	stoppedReporting := !reported && noneSince && !a.wasHeardAfter(id, e.To)
	notBackYet := own.StillHung || stoppedReporting
	a.setOngoing(f, a.isDownNow(id) && notBackYet)
	f.wasNotRunning, e.absent[id] = true, f
	f.setLength(min(silent, e.Length()))
	f.neverReturned = a.isRemoved(id) && noneSince && !a.wasHeardAfter(id, e.To)
	switch {
	case len(witnesses) > 0 && silent > 0 && f.neverReturned:
		f.addEvidence("%s received no more keepalives from it", joinNames(a.membersByName(witnesses)))
	case len(witnesses) > 0 && silent > 0:
		f.addEvidence("%s received no keepalives from it for %s", joinNames(a.membersByName(witnesses)), roundDuration(f.Lasted))
	case len(witnesses) > 0:
		f.addEvidence("%s lost the connection to it", joinNames(a.membersByName(witnesses)))
	}

	return f
}

// wasHeardAfter reports whether a peer was connected to a member after the time t, and missed no keepalives for long
// enough to have noticed it. Without a quorum, that is the only sign that an earlier fault of another host has ended.
func (a *analyzer) wasHeardAfter(id joiner.ID, t time.Time) bool {
	for _, s := range slices.Backward(a.sortedSpans) {
		if s.From.Before(t) {
			break
		}
		quietUntil := s.From // quiet spans are not kept for long
		if s.heardAllPeers() {
			quietUntil = s.To
		}
		if slices.Contains(s.Peers, id) && quietUntil.Sub(t) > 2*longStall {
			return true
		}
	}

	return false
}

// leaderlessSince returns the merged spans at whose ends a member has had no leader, up to its last one. The second
// result is false if the member has a leader again, or if it lost its leader only after the episode.
func (a *analyzer) leaderlessSince(id joiner.ID, e *episode) (_ Span, ongoing bool) {
	spans := a.byMember[id]
	first := len(spans)
	for first > 0 && spans[first-1].Leaderless {
		first--
		if first > 0 && !spans[first].Touches(spans[first-1].Period) {
			break
		}
	}
	since := merge(spans[first:])
	return since, since.Leaderless && since.Touches(e.Period) && a.isDownNow(id)
}
