package incident

import (
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// findStalls adds findings for the members that were slow, but stayed in contact with their peers.
func (a *analyzer) findStalls() {
	for _, id := range a.membersWithSpans() {
		for _, run := range a.unexplainedSeries(id, func(s Span) bool { return s.hasDiskStall() || s.isStarved() }, explainsStall) {
			a.explainStall(run)
		}
	}

	// Report an overload only if there is no other fault. Any fault makes requests slow or fail, and clients then add
	// load by retrying.
	for _, id := range a.membersWithSpans() {
		isOverloaded := func(s Span) bool {
			return s.isOverloaded() && len(a.findingsIn(s.Period, func(f *finding) bool { return f.Cause != Overload })) == 0
		}
		for _, run := range a.unexplainedSeries(id, isOverloaded, hasCause(Overload)) {
			a.concludeOverload(merge(run))
		}
	}
}

// explainsStall reports whether a finding accounts for slow fsyncs. A pause does, because an fsync that is in progress
// during the pause appears to take that much longer.
func explainsStall(f *finding) bool {
	return f.wasNotRunning || f.Cause == Unknown || f.Cause == Defragmentation
}

// unexplainedSeries returns the series of consecutive spans in which a member shows a symptom that no finding explains.
func (a *analyzer) unexplainedSeries(id joiner.ID, hasSymptom func(Span) bool, explains func(*finding) bool) (runs [][]Span) {
	var last Span
	for _, span := range a.byMember[id] {
		if !hasSymptom(span) || a.findingOf(id, span.Period, explains) != nil {
			continue
		}
		if len(runs) == 0 || !span.Touches(last.Period) {
			runs = append(runs, nil)
		}
		runs[len(runs)-1], last = append(runs[len(runs)-1], span), span
	}
	return runs
}

// explainStall distinguishes a slow disk from a short pause. A member sends keepalives even while it waits for its
// disk. So if the peers missed none during a long fsync, the process was running and the disk itself was slow.
func (a *analyzer) explainStall(run []Span) {
	own := merge(run)
	if own.hasLoadSurge() && own.isOverloaded() {
		a.concludeOverload(own)
		return
	}

	syncs := time.Duration(own.Syncs.Total)
	longest := time.Duration(own.Syncs.Longest)
	f := a.addFinding(own.Member, run[0].widened(time.Duration(run[0].Syncs.Longest), 0)) // an fsync is counted when it completes
	f.Window.To = own.To
	a.extendScope(f, own.Period)
	defer func() { f.Longest = longest }()

	if len(own.directPauseEvidence(max(syncs/2, own.electionTimeout()))) > 0 {
		f.setLength(max(syncs, own.Starved.longest()))
		f.concludePause(own)
		f.quoteLog(own, LoggedHeartbeat)
		return
	}

	f.addEvidence("%s", own.Syncs)
	f.quoteLog(own, LoggedSync)
	f.setLength(syncs)
	kernelWaited := time.Duration(own.IOWait) >= syncs/2
	outlastsPeers := longest > longStall+2*time.Second && a.heardByPeers(own)
	slowForPeers := a.slowForPeers(own)
	f.conclude(Unknown, "%s stalled", f.Member)
	switch {
	case outlastsPeers:
		f.conclude(SlowDisk, "the disk of %s was slow", f.Member)
		f.addEvidence("its peers kept receiving its keepalives, so the process was running")
	case own.loggedDuringSync():
		f.conclude(SlowDisk, "the disk of %s was slow", f.Member)
		f.addEvidence("etcd logged messages during the fsync, so the process was running")
	case slowForPeers:
		f.addEvidence("it also answered its peers slowly, which suggests short pauses rather than a slow disk")
	case kernelWaited:
		f.conclude(SlowDisk, "the disk of %s was slow", f.Member)
		f.addEvidence("the kernel waited %s more than usual for I/O", roundDuration(time.Duration(own.IOWait)))
	case own.Syncs.Count >= 3:
		f.conclude(SlowDisk, "the disk of %s was slow", f.Member)
	case own.NoPressure:
		f.addEvidence("the cause may be a slow disk or a short pause. Telling them apart requires /proc/pressure, which this kernel lacks: boot it with psi=1")
	default:
		f.addEvidence("the kernel recorded no unusual wait for I/O, so the cause may also be a short pause during an fsync")
	}
}

// loggedDuringSync reports whether etcd logged another event during a slow fsync, which proves that it was running. A
// paused process cannot do that, because the fsync returns as soon as the pause ends.
func (s Span) loggedDuringSync() bool {
	return slices.ContainsFunc(s.Events, func(sync Line) bool {
		waiting := sync.period().widened(-time.Second, -time.Second)
		return sync.Topic == LoggedSync && slices.ContainsFunc(s.Events, func(l Line) bool {
			return l.Took == 0 && l.Time.After(waiting.From) && l.Time.Before(waiting.To)
		})
	})
}

// concludeOverload adds a member to the overload finding. There is only one for the whole cluster, because every member
// applies the same writes.
func (a *analyzer) concludeOverload(own Span) {
	found := a.findingsIn(own.Period, hasCause(Overload))
	if len(found) == 0 {
		found = append(found, a.addFinding(0, own.Period))
	}

	f := found[0]
	a.extendScope(f, own.Period)
	if !slices.Contains(f.Peers, a.member(own.Member)) {
		f.Peers = append(f.Peers, a.member(own.Member))
		f.addEvidence("on %s, %d requests were slow and %d writes failed", a.member(own.Member), own.SlowApplies, own.Failed)
		if own.hasLoadSurge() {
			f.addEvidence("its clients caused %d requests and %s of traffic more than usual", own.Requests, format.Bytes(own.Traffic))
		}
	}

	f.Window = f.scope
	f.conclude(Overload, "the load from clients slowed down %s", joinNames(f.Peers))
}

// heardByPeers reports whether a peer has spans for the same time, and missed no keepalives in them.
func (a *analyzer) heardByPeers(own Span) bool {
	return slices.ContainsFunc(own.Peers, func(id joiner.ID) bool {
		seen, reported := a.mergedSpan(id, own.Period)
		return reported && seen.heardAllPeers()
	})
}

// slowForPeers reports whether a peer found the member slow in something that does not depend on its disk: round-trip
// probes or keepalives.
func (a *analyzer) slowForPeers(own Span) bool {
	return slices.ContainsFunc(own.Peers, func(id joiner.ID) bool {
		seen, _ := a.mergedSpan(id, own.Period)
		slowest := seen.RoundTrips[own.Member] > 0
		for peer, trip := range seen.RoundTrips {
			if peer != own.Member && 2*trip >= seen.RoundTrips[own.Member] { // then the network was slow
				slowest = false
			}
		}
		return slowest || seen.missedKeepalivesOnly()
	})
}

func (s Syncs) String() string {
	if s.Count == 1 {
		return fmt.Sprintf("an fsync or write took %s", roundDuration(time.Duration(s.Longest)))
	}
	return fmt.Sprintf("%d slow fsyncs or writes took %s together, the longest %s",
		s.Count, roundDuration(time.Duration(s.Total)), roundDuration(time.Duration(s.Longest)))
}
