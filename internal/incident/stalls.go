package incident

import (
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// tellStalls tells of the members that were slow while their peers still heard them.
func (t *teller) tellStalls() {
	for _, id := range t.reporters() {
		var run []Span
		for _, span := range t.spans[id] {
			slow := span.stalls() || span.starves() || span.Stopped
			explained := slow && t.storyOf(id, span.Period, explainsStall) != nil
			if len(run) > 0 && (!slow || explained || !span.Touches(run[len(run)-1].Period)) {
				t.explainStall(run)
				run = nil
			}
			if slow && !explained {
				run = append(run, span)
			}
		}
		if len(run) > 0 {
			t.explainStall(run)
		}
	}
}

// explainsStall: a sync also takes long if the process is paused in the middle of it.
func explainsStall(s *story) bool {
	return s.absent || s.Cause == Unknown || s.Cause == Defragmentation
}

// explainStall tells a slow disk from a short pause. The keepalives of a member do not wait for its disk, so
// a long sync in which its peers missed none was slow itself.
func (t *teller) explainStall(run []Span) {
	own := run[0]
	for _, next := range run[1:] {
		own = own.plus(next)
	}
	syncs, longest := time.Duration(own.Syncs.Total), time.Duration(own.Syncs.Longest)
	s := t.begin(own.Member, run[0].widened(max(time.Duration(run[0].Syncs.Longest)-run[0].Length(), 0), 0))
	s.Window.To, s.reach = own.To, own.Period

	if evidence := own.directPauseEvidence(max(syncs/2, time.Second/2)); len(evidence) > 0 {
		s.concludePause(own)
		s.Evidence, s.Ongoing = evidence, own.Open && t.away(own.Member)
		s.quote(own, LoggedHeartbeat)
		s.lasted(max(syncs, own.Starved.longest()))
		return
	}
	s.note("%s", own.Syncs)
	s.quote(own, LoggedSync)
	s.lasted(syncs)
	kernelWaited := time.Duration(own.IOWait) >= syncs/2
	outlastsPeers := longest > longStall+2*time.Second && t.heardByPeers(own)
	switch felt := t.feltByPeers(own); {
	case outlastsPeers || !felt && (kernelWaited || own.Syncs.Count >= 3):
		s.conclude(SlowDisk, "the disk of %s was slow", s.Member)
		if kernelWaited {
			s.note("the kernel waited %s for I/O", about(time.Duration(own.IOWait)))
		}
		if outlastsPeers {
			s.note("its peers heard it all the time, so the process ran")
		}
	case felt:
		s.conclude(Unknown, "%s stalled", s.Member)
		s.note("its peers got slow answers, too, which fits short pauses better than a slow disk")
	default:
		s.conclude(Unknown, "%s stalled", s.Member)
		s.note("the kernel saw no such wait for I/O: a pause of the process in the middle of a sync looks the same")
	}
}

// heardByPeers reports whether another member has told of that time, and has missed no keepalive.
func (t *teller) heardByPeers(own Span) bool {
	return slices.ContainsFunc(own.Peers, func(id joiner.ID) bool {
		seen, told := t.during(id, own.Period)
		return told && seen.heardAll()
	})
}

// feltByPeers reports whether others found the member slow in what does not wait for its disk.
func (t *teller) feltByPeers(own Span) bool {
	for _, id := range t.reporters() {
		seen, _ := t.during(id, own.Period)
		slowest := seen.RoundTrips[own.Member] > 0
		for peer, trip := range seen.RoundTrips {
			slowest = slowest && (peer == own.Member || 2*trip < seen.RoundTrips[own.Member]) // or the network was slow
		}
		if id != own.Member && (slowest || seen.Unheard > 0 && len(seen.Lost) == 0) {
			return true
		}
	}
	return false
}

// directPauseEvidence returns what the kernel has seen of a pause of at least some length.
func (s Span) directPauseEvidence(least time.Duration) (evidence []string) {
	switch {
	case s.Stopped:
		evidence = append(evidence, "its host found the process stopped by a signal")
	case s.Hung && len(s.Lost) > 0 || s.Open:
		evidence = append(evidence, "the process ran, and did not even answer its own host")
	}
	add := func(d joiner.Duration, text string) {
		if time.Duration(d) >= least {
			evidence = append(evidence, fmt.Sprintf(text, about(time.Duration(d))))
		}
	}
	add(s.Starved.Throttled, "the CPU limit of its cgroup held it back for %s")
	add(s.Starved.Queued, "it waited %s for a processor")
	add(s.Starved.Stolen, "the hypervisor took the processors away for %s")
	add(s.Starved.Memory, "its host waited %s for memory")
	return evidence
}

func (s Syncs) String() string {
	if s.Count == 1 {
		return fmt.Sprintf("a sync to the disk took %s", about(time.Duration(s.Longest)))
	}
	return fmt.Sprintf("%s to the disk took %s together, the longest %s", format.Count(s.Count, "slow sync", "slow syncs"), about(time.Duration(s.Total)), about(time.Duration(s.Longest)))
}
