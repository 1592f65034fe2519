package incident

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// findPauses adds findings for the silent members that were paused. Those that were cut off by a partition, or whose
// cause is unknown, are left to later steps.
func (a *analyzer) findPauses(e *episode, silent map[joiner.ID]time.Duration) {
	evidence := map[joiner.ID][]string{}
	for _, id := range e.members {
		own := e.views[id]
		kernelSawPause := silent[id] > 0 && len(own.directPauseEvidence(silent[id]/2)) > 0 && !e.ranWithoutLeader(id, silent[id]/2)
		switch {
		case e.absent[id] != nil:
		case own.Stopped || kernelSawPause:
			evidence[id] = nil
		case silent[id] == 0 && e.wasDroppedWhileStarved(id):
			evidence[id] = nil
		case silent[id] > 0 && e.fitsPause(id, silent):
			if found := e.pauseEvidence(id, silent[id]); found != "" {
				evidence[id] = []string{found}
			}
		}
		if _, paused := evidence[id]; paused || e.absent[id] != nil {
			continue
		}
		// The counts are unreliable if connections were closed, which happens after a longStall.
		overlooked := e.overlookedLeaderLoss(id)
		missedIt := func(s Span) bool { return s.lostConnectionTo(id) && time.Duration(s.MissedKeepalives) >= overlooked/2 }
		if overlooked > max(longStall, 3*own.electionTimeout()) && len(e.membersWhere(id, missedIt)) > 0 {
			silent[id] = max(silent[id], overlooked)
			evidence[id] = []string{fmt.Sprintf("it did not notice that etcd's leader sent no heartbeats for %s, so it was not running", roundDuration(overlooked))}
		}
	}

	for _, id := range slices.Sorted(maps.Keys(evidence)) {
		own := e.views[id]
		hadNoLeader := own.Leaderless || own.leaderlessFor() > MinStall
		if own.Stopped && hadNoLeader {
			silent[id] = 0 // the duration is unknown, because another fault added to the missed keepalives
		}
		f := a.addUnreachable(e, id, silent[id])
		if silent[id] == 0 && e.wasDroppedWhileStarved(id) {
			f.setLength(own.Starved.longest())
		}
		f.concludePause(e.views[id])
		f.Evidence = append(f.Evidence, evidence[id]...)
		f.quoteLog(e.views[id], LoggedHeartbeat)
	}
}

// wasDroppedWhileStarved reports whether peers with a read timeout closed their connections to a member that hardly
// ran. Such a member may still send enough keepalives for none to be missed.
func (e *episode) wasDroppedWhileStarved(id joiner.ID) bool {
	droppedBy := e.membersWhere(id, func(s Span) bool { return s.lostConnectionTo(id) })
	networkWorked := len(e.membersWhere(0, Span.hasUnackedPackets)) == 0
	return e.views[id].isStarved() && len(droppedBy) > 0 && networkWorked
}

// overlookedLeaderLoss returns for how long a follower kept its leader, although that leader's log shows that it had
// stalled or stepped down. A running follower notices that within two election timeouts, even behind a partition.
func (e *episode) overlookedLeaderLoss(id joiner.ID) time.Duration {
	own := e.views[id]
	kept := own.Period
	i := slices.IndexFunc(own.Events, func(l Line) bool { return l.Topic == LoggedNoLeader || l.Topic == LoggedLeader })
	switch {
	case own.wasLeader() || !own.hasCounters():
		return 0
	case i >= 0:
		kept.To = own.Events[i].Time
	case own.lostItsLeader(): // without a log, it is unknown when
		return 0
	}

	leader := e.views[own.Leader]
	longest := leader.leaderlessIn(kept)
	for _, l := range leader.Events {
		if l.Topic == LoggedHeartbeat {
			longest = max(longest, l.period().overlap(kept).Length())
		}
	}

	return longest
}

// fitsPause reports whether the evidence is consistent with a pause of one member. A partition between two other
// members produces the same counts of missed keepalives. The difference is that the others keep their leader while a
// follower is paused, unless the quorum is lost.
func (e *episode) fitsPause(id joiner.ID, silent map[joiner.ID]time.Duration) bool {
	witnesses := e.witnesses(id)
	if len(witnesses) < min(2, len(e.members)-1-len(e.absent)) || len(witnesses) == 0 {
		return false
	}

	if _, reported := e.views[id]; !reported && slices.ContainsFunc(witnesses, func(w joiner.ID) bool { return e.views[w].LateHeartbeats > 0 }) {
		return false // the witnesses may have been paused themselves, and missed each other's keepalives
	}

	leader := e.views[witnesses[0]].Leader
	severalDown := len(silent) > 1 || len(e.absent) > 0 || len(e.members) == 2
	if leader == id && !severalDown {
		return len(e.membersWhere(id, Span.sawElection)) > 0 || silent[id] < 2*e.views[witnesses[0]].electionTimeout()
	}

	return severalDown || len(e.membersWhere(id, Span.lostItsLeader)) == 0
}

// pauseEvidence returns the indirect evidence that a silent member was paused, or "" if there is none.
func (e *episode) pauseEvidence(id joiner.ID, silent time.Duration) string {
	own, reported := e.views[id]
	kernelAnswered := len(e.membersWhere(id, Span.hasUnackedPackets)) == 0
	lostBy := len(e.membersWhere(id, func(s Span) bool { return s.lostConnectionTo(id) }))
	stayedConnected := lostBy == 0
	// When etcd wakes up after a longStall, a peer may reconnect before the old connection has been counted as lost.
	timedOutEverywhere := lostBy > 1 && lostBy == len(own.Peers) && kernelAnswered
	lostSome := len(own.Lost) > 0 && !own.lostAllPeers() && !timedOutEverywhere
	wasRunning := own.hasUnackedPackets() || lostSome || e.ranWithoutLeader(id, silent/2)
	reportedOrFollower := func() bool { return reported || e.views[e.witnesses(id)[0]].Leader != id }
	switch {
	case wasRunning:
	case kernelAnswered && stayedConnected && reportedOrFollower():
		return "its kernel kept acknowledging the peers' packets, so the network worked and the process was not running"
	case !reported:
	case own.wasLeader() && own.LateHeartbeats > 0:
		return "it was etcd's leader, and its heartbeats were late. A network partition would not have delayed sending them"
	case own.ledUntilReplaced() > silent/2 && silent > 4*own.electionTimeout():
		return "it was etcd's leader, and did not step down. Behind a network partition, it would have done so"
	case !own.wasLeader() && !own.lostItsLeader() && silent > 2*own.electionTimeout():
		return "it never lost contact with etcd's leader, which rules out a network partition"
	case !own.wasLeader() && stayedConnected && len(own.Lost) == 0:
		return "the peers' packets got no answer, but its own host had no unanswered packets, which rules out a network partition"
	}

	return ""
}

// ledUntilReplaced returns for how long a leader kept its role before it logged a successor, or 0 if it stepped down
// first. A running leader steps down within two election timeouts of losing the quorum. A paused one counts no late
// heartbeat if it learns of its successor as soon as it wakes up.
func (s Span) ledUntilReplaced() time.Duration {
	i := slices.IndexFunc(s.Events, func(l Line) bool { return l.Topic == LoggedNoLeader || l.Topic == LoggedLeader })
	if !s.wasLeader() || i < 0 || s.Events[i].Topic != LoggedLeader {
		return 0
	}
	return s.Events[i].Time.Sub(s.From)
}

// directPauseEvidence returns the kernel's evidence that etcd was stopped, or was kept from running for at least
// minDuration.
func (s Span) directPauseEvidence(minDuration time.Duration) (evidence []string) {
	if s.Stopped {
		evidence = append(evidence, "its host found the process stopped by a signal")
	}

	add := func(d joiner.Duration, text string) {
		if d > 0 && time.Duration(d) >= minDuration {
			evidence = append(evidence, fmt.Sprintf(text, roundDuration(time.Duration(d))))
		}
	}

	add(s.Starved.Throttled, "the CPU limit of its cgroup throttled it for %s")
	add(s.Starved.Queued, "it waited %s for a processor")
	add(s.Starved.Stolen, "the hypervisor took the processors away for %s more than usual")
	add(s.Starved.Memory, "its host waited %s more than usual for memory")
	return evidence
}

// concludePause sets the cause to Paused. It blames a lack of processor time or memory only if that accounts for the
// duration.
func (f *finding) concludePause(own Span) {
	minDuration := max(f.Lasted/2, own.electionTimeout())
	f.conclude(Paused, "etcd on %s, or its whole machine, was paused", f.Member)
	if !own.Stopped && own.Starved.longest() >= minDuration {
		f.Summary = fmt.Sprintf("etcd on %s was starved of processor time or memory", f.Member)
		f.Remedy = advice.Text(starvedRemedy)
	}
	f.Evidence = append(f.Evidence, own.directPauseEvidence(minDuration)...)
}
