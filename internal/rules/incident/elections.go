package incident

import (
	"cmp"
	"time"
)

// findElections explains the leader changes that no earlier step has explained. It looks at the former leader's own
// spans first, because they contain the best evidence.
func (a *analyzer) findElections() {
	for _, leadersOnly := range []bool{true, false} {
		for _, span := range a.sortedSpans {
			if span.sawElection() && span.wasLeader() == leadersOnly && !a.wasAlreadyLeaderless(span) {
				a.explainElection(span)
			}
		}
	}
}

func (a *analyzer) wasAlreadyLeaderless(s Span) bool {
	before, _ := a.mergedSpan(s.Member, moment(s.From.Add(-time.Millisecond)))
	return before.Leaderless
}

func (a *analyzer) explainElection(seen Span) {
	formerLeader := seen.Leader
	canCostQuorum := func(f *finding) bool {
		isFault := !f.Cause.IsPlanned() && f.Cause != FullDatabase
		isDisruptive := f.wasNotRunning || f.Election || isFault
		return isDisruptive && f.Window.Touches(seen.Period)
	}

	f := cmp.Or(
		a.findingOf(formerLeader, seen.Period, func(f *finding) bool { return f.Cause != FullDatabase }),
		cmp.Or(a.findingsIn(seen.Period, canCostQuorum)...),
	)
	if f != nil {
		f.Election = true
		isLeaderFault := f.memberID == formerLeader && !f.Cause.IsPlanned() && !f.exited
		if l, found := seen.firstLogLine(LoggedElection); found && isLeaderFault && f.Window.Touches(moment(l.Time)) {
			f.setTime(l.Time)
		}
		return
	}

	leaderSpan, reported := a.mergedSpan(formerLeader, seen.Period)
	f = a.addFinding(formerLeader, seen.Period)
	f.Election = true
	requestedAt, planned := a.plannedAt(Handover, 0, seen.widened(longStall, 0))
	switch {
	case planned:
		f.conclude(Handover, "elastic-etcd transferred etcd's leadership away from %s", f.Member)
		f.setTime(requestedAt)
	case a.isRemoved(formerLeader) && seen.hasUnackedPackets():
		f.concludeLostAndRemoved()
	case a.isRemoved(formerLeader):
		f.conclude(Removal, "%s gave up etcd's leadership, and has been removed", f.Member)
	case reported && leaderSpan.LateHeartbeats > 0:
		f.explainLateLeader(leaderSpan, a.heardByPeers(leaderSpan))
	default:
		f.conclude(Unknown, "%s lost etcd's leadership", f.Member)
		f.Member, f.Peers = Member{}, []Member{f.Member}
		if reported {
			f.addEvidence("it recorded no slow disk, pause or lost connection, so the cause may be a short network partition or etcdctl move-leader")
		} else {
			f.addEvidence(notReported)
		}
	}

	if !f.Cause.IsPlanned() {
		f.quoteLog(seen, LoggedElection)
	}
}

// explainLateLeader determines why a leader sent its heartbeats late, although its peers stayed connected to it.
// keepalivesArrived reports that a peer received all keepalives.
func (f *finding) explainLateLeader(leaderSpan Span, keepalivesArrived bool) {
	late, _ := leaderSpan.firstLogLine(LoggedHeartbeat)
	f.addEvidence("it was etcd's leader, and its heartbeats were late")
	f.quoteLog(leaderSpan, LoggedHeartbeat)
	f.setLength(time.Duration(late.Took))
	switch {
	case len(leaderSpan.directPauseEvidence(max(f.Lasted/2, leaderSpan.electionTimeout()))) > 0:
		f.concludePause(leaderSpan)
	case f.Lasted > longStall+2*time.Second && keepalivesArrived: // etcd before 3.5.16 does not measure its writes
		f.conclude(SlowDisk, "the disk of %s was slow", f.Member)
		f.addEvidence("its peers kept receiving its keepalives, so the process was running, and was waiting for a disk write")
	default:
		f.conclude(Unknown, "etcd's leader %s probably stalled", f.Member)
		if f.Lasted == 0 { // the length of the delay is unknown
			f.Member, f.Peers = Member{}, []Member{f.Member}
		}
		if leaderSpan.Syncs.Count > 0 {
			f.addEvidence("%s", leaderSpan.Syncs)
		}
		f.addEvidence("the cause may be a pause of under five seconds, or a disk that blocked a write")
	}
}
