package incident

import (
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// findStalls finds the members that were slow while their peers still heard them.
func (a *analyzer) findStalls() {
	for _, id := range a.reporters() {
		for _, run := range a.unexplainedRuns(id, func(s Span) bool { return s.stalls() || s.starves() }, explainsStall) {
			a.explainStall(run)
		}
	}
	// Any other fault makes requests slow and fail, too, and clients repeat them.
	for _, id := range a.reporters() {
		isOverloaded := func(s Span) bool {
			return s.overloaded() && len(a.findingsIn(s.Period, func(f *finding) bool { return f.Cause != Overload })) == 0
		}
		for _, run := range a.unexplainedRuns(id, isOverloaded, hasCause(Overload)) {
			a.concludeOverload(sum(run))
		}
	}
}

// explainsStall is true for a pause, too, because it prolongs the sync that it falls into.
func explainsStall(f *finding) bool {
	return f.absent || f.Cause == Unknown || f.Cause == Defragmentation
}

// unexplainedRuns returns the unbroken runs of a member's spans that have a symptom, and no finding that explains it.
func (a *analyzer) unexplainedRuns(id joiner.ID, has func(Span) bool, explains func(*finding) bool) (runs [][]Span) {
	var last Span
	for _, span := range a.byMember[id] {
		if !has(span) || a.findingOf(id, span.Period, explains) != nil {
			continue
		}
		if len(runs) == 0 || !span.Touches(last.Period) {
			runs = append(runs, nil)
		}
		runs[len(runs)-1], last = append(runs[len(runs)-1], span), span
	}
	return runs
}

// explainStall tells a slow disk from a short pause. The keepalives of a member do not wait for its disk, so
// a long sync in which its peers missed none was slow itself.
func (a *analyzer) explainStall(run []Span) {
	own := sum(run)
	if own.surge() && own.overloaded() {
		a.concludeOverload(own)
		return
	}
	syncs, longest := time.Duration(own.Syncs.Total), time.Duration(own.Syncs.Longest)
	f := a.begin(own.Member, run[0].widened(time.Duration(run[0].Syncs.Longest), 0)) // a sync is counted when it ends
	f.Window.To = own.To
	a.extend(f, own.Period)
	defer func() { f.Longest = longest }()

	if len(own.directPauseEvidence(max(syncs/2, own.timeout()))) > 0 {
		f.setLength(max(syncs, own.Starved.longest()))
		f.concludePause(own)
		f.quote(own, LoggedHeartbeat)
		return
	}
	f.addEvidence("%s", own.Syncs)
	f.quote(own, LoggedSync)
	f.setLength(syncs)
	kernelWaited := time.Duration(own.IOWait) >= syncs/2
	outlastsPeers := longest > longStall+2*time.Second && a.heardByPeers(own)
	slowForPeers := a.slowForPeers(own)
	f.conclude(Unknown, "%s stalled", f.Member)
	switch {
	case outlastsPeers:
		f.conclude(SlowDisk, "the disk of %s was slow", f.Member)
		f.addEvidence("its peers heard it all the time, so the process ran")
	case own.loggedDuringSync():
		f.conclude(SlowDisk, "the disk of %s was slow", f.Member)
		f.addEvidence("etcd wrote to its log meanwhile, so the process ran")
	case slowForPeers:
		f.addEvidence("its peers got slow answers, too, which fits short pauses better than a slow disk")
	case kernelWaited:
		f.conclude(SlowDisk, "the disk of %s was slow", f.Member)
		f.addEvidence("the kernel waited %s more than usual for I/O", about(time.Duration(own.IOWait)))
	case own.Syncs.Count >= 3:
		f.conclude(SlowDisk, "the disk of %s was slow", f.Member)
	case own.NoPressure:
		f.addEvidence("that fits a slow disk and a short pause. The kernel has no /proc/pressure to tell them apart: boot it with psi=1")
	default:
		f.addEvidence("the kernel counted no unusual wait for I/O, and a short pause in the middle of a sync looks the same")
	}
}

// loggedDuringSync reports whether etcd ran while it waited for the disk. After a pause, the sync returns at once.
func (s Span) loggedDuringSync() bool {
	return slices.ContainsFunc(s.Events, func(sync Line) bool {
		waiting := sync.period().widened(-time.Second, -time.Second)
		return sync.Topic == LoggedSync && slices.ContainsFunc(s.Events, func(l Line) bool {
			return l.Took == 0 && l.Time.After(waiting.From) && l.Time.Before(waiting.To)
		})
	})
}

// concludeOverload makes one finding for the cluster, because every member applies the same writes.
func (a *analyzer) concludeOverload(own Span) {
	found := a.findingsIn(own.Period, hasCause(Overload))
	if len(found) == 0 {
		found = append(found, a.begin(0, own.Period))
	}
	f := found[0]
	a.extend(f, own.Period)
	if !slices.Contains(f.Peers, a.member(own.Member)) {
		f.Peers = append(f.Peers, a.member(own.Member))
		f.addEvidence("on %s, %d requests were slow and %d writes failed", a.member(own.Member), own.SlowApplies, own.Failed)
		if own.surge() {
			f.addEvidence("its clients caused %d requests and %s of traffic more than usual", own.Requests, format.Bytes(own.Traffic))
		}
	}
	f.Window = f.reach
	f.conclude(Overload, "the load from clients slowed down %s", list(f.Peers))
}

// heardByPeers reports whether another member has reported on that time, and has missed no keepalive.
func (a *analyzer) heardByPeers(own Span) bool {
	return slices.ContainsFunc(own.Peers, func(id joiner.ID) bool {
		seen, reported := a.during(id, own.Period)
		return reported && seen.heardAll()
	})
}

// slowForPeers reports whether others found the member slow in what does not wait for its disk.
func (a *analyzer) slowForPeers(own Span) bool {
	return slices.ContainsFunc(own.Peers, func(id joiner.ID) bool {
		seen, _ := a.during(id, own.Period)
		slowest := seen.RoundTrips[own.Member] > 0
		for peer, trip := range seen.RoundTrips {
			slowest = slowest && (peer == own.Member || 2*trip < seen.RoundTrips[own.Member]) // or the network was slow
		}
		return slowest || (seen.Unheard > 0 && len(seen.Lost) == 0)
	})
}

func (s Syncs) String() string {
	if s.Count == 1 {
		return fmt.Sprintf("an fsync or write took %s", about(time.Duration(s.Longest)))
	}
	return fmt.Sprintf("%d slow fsyncs or writes took %s together, the longest %s", s.Count, about(time.Duration(s.Total)), about(time.Duration(s.Longest)))
}
