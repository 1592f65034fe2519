package incident

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// stopTime is the longest time between a request to restart etcd and its exit.
const stopTime = 2 * time.Minute

// findExits adds a finding for each exit of etcd. The finding lasts until etcd has started again.
func (a *analyzer) findExits() {
	for _, id := range a.membersWithSpans() {
		var lastExit time.Time
		var down *finding
		for _, span := range a.byMember[id] {
			if span.Exit != nil && !a.hasLeft(span) {
				down = a.addFinding(id, span.Period)
				down.Time = span.exitBounds().middle()
				down.wasNotRunning = true
				down.exited = true
				a.explainExit(down, span, Period{later(lastExit, span.From.Add(-stopTime)), span.To})
				lastExit = span.To
			}
			if down != nil && !span.Started.IsZero() {
				a.extendScope(down, span.Period)
				down.restartedAt = span.Started
				if down.Cause == Restart && span.NewVersion != "" {
					down.conclude(Restart, "elastic-etcd switched %s to etcd %s", down.Member, span.NewVersion)
				}
				if down.Exact {
					down.setLength(max(span.Started.Sub(down.Time), 0))
				}
				down = nil
			}
		}
		if down != nil {
			a.extendScope(down, down.scope.widened(0, time.Minute))
			a.setOngoing(down, a.isDownNow(id))
		}
	}
}

// crashLoopTime is the time within which two crashes of a member count as a crash loop.
const crashLoopTime = 5 * time.Minute

// isCrashing reports whether a member has crashed repeatedly, and has not run for long since. A loop in which etcd exits
// at once leaves no further spans, so it is taken to last until etcd is seen running.
func (a *analyzer) isCrashing(id joiner.ID) bool {
	var last *finding
	for _, f := range a.findings {
		if f.exited && f.memberID == id {
			last = f
		}
	}

	if last == nil || last.Cause.IsPlanned() {
		return false
	}

	if ranSince := !last.restartedAt.IsZero() && a.Now.Sub(last.Window.To) > crashLoopTime; ranSince {
		return false
	}

	crashes := 0
	for _, span := range a.spansIn(id, last.Window.widened(crashLoopTime, 0)) {
		logged := filter.Keep(span.Events, func(l Line) bool { return l.Topic == LoggedSignal || l.Topic == LoggedFailure })
		if span.Exit != nil && !span.Exit.Orderly {
			crashes += max(len(logged), 1)
		} else {
			crashes += len(logged)
		}
	}

	return crashes > 1
}

// exitBounds returns the period in which etcd exited.
func (s Span) exitBounds() Period {
	bounds := s.Period
	if !s.Exit.Within.From.IsZero() {
		bounds = bounds.overlap(s.Exit.Within)
	}
	if s.Started.After(bounds.From) { // etcd rounds its start time
		bounds.To = earlier(bounds.To, s.Started)
	}
	return Period{bounds.From, later(bounds.From, bounds.To)}
}

// explainExit determines why etcd exited. If elastic-etcd requested a restart within restartWindow, that request counts
// as the cause. That period begins after the previous exit, because one restart can explain only one exit.
func (a *analyzer) explainExit(f *finding, span Span, restartWindow Period) {
	exit := *span.Exit
	stop, stopping := span.firstLogLine(LoggedStop)
	failedFirst := func(topic Topic) bool {
		l, found := span.firstLogLine(topic)
		beforeStop := !stopping || l.Time.Before(stop.Time)
		return found && beforeStop
	}

	signalled := failedFirst(LoggedSignal)
	failed := signalled || failedFirst(LoggedFailure)
	shutDown := stopping || exit.Orderly
	orderly := !failed && shutDown
	mayBeOrderly := orderly || !exit.Abrupt
	likelyOOM := exit.OOMKills > 0 && !orderly
	likelyFullDisk := span.DiskFull && !signalled && !exit.Rebooted
	_, loggedOOM := span.firstLogLine(LoggedOOM)
	_, loggedFull := span.firstLogLine(LoggedDiskFull)
	requestedAt, planned := a.plannedAt(Restart, span.Member, restartWindow)

	switch {
	case loggedOOM || likelyOOM:
		f.conclude(OutOfMemory, "the kernel killed etcd on %s for lack of memory", f.Member)
		if exit.OOMKills > 0 {
			f.addEvidence("the OOM killer killed %s there", format.Count(exit.OOMKills, "process", "processes"))
		}
		f.quoteLog(span, LoggedOOM, LoggedSignal)
	case planned && !failed && mayBeOrderly:
		f.conclude(Restart, "elastic-etcd restarted etcd on %s", f.Member)
		f.setTime(requestedAt)
	case orderly && exit.Rebooted:
		f.conclude(Stop, "the host of %s was rebooted", f.Member)
		f.quoteLog(span, LoggedStop)
	case orderly:
		f.conclude(Stop, "etcd on %s was stopped", f.Member)
		f.quoteLog(span, LoggedStop)
	case loggedFull || likelyFullDisk:
		f.conclude(FullDisk, "etcd on %s exited on a full disk", f.Member)
		if span.DiskFull {
			f.addEvidence("%s were free", format.Bytes(span.Free))
		}
		f.quoteLog(span, LoggedDiskFull)
	case exit.Abrupt && exit.Rebooted:
		f.conclude(Killed, "the host of %s crashed, was reset or lost power", f.Member)
		f.addEvidence("the host has rebooted, and etcd had not shut down before that")
		f.Remedy = advice.Of("Check the power supply or the hypervisor, " +
			"and read the last log lines before the reboot.")
	case exit.Abrupt || failed:
		f.conclude(Killed, "etcd on %s was killed or crashed", f.Member)
		if exit.Abrupt {
			f.addEvidence("its process exited without closing its write-ahead log")
		}
		f.quoteLog(span, LoggedSignal, LoggedFailure)
	default:
		f.conclude(Unknown, "etcd on %s exited for an unknown reason", f.Member)
		f.addEvidence("the process is gone, and neither a log nor the data directory shows whether it shut down cleanly")
	}
}

// findMembershipChanges adds a finding for each voter that has left or joined a group. Every host records the change,
// but it is reported only once.
func (a *analyzer) findMembershipChanges() {
	for _, span := range a.sortedSpans {
		for _, m := range span.Left {
			if f := a.addFindingOnce(m, Removal, span.Period); f != nil {
				f.conclude(Removal, "%s left the cluster", f.Member)
				f.wasNotRunning = true
			}
		}
		for _, m := range span.Joined {
			if f := a.addFindingOnce(m, Join, span.Period); f != nil {
				f.conclude(Join, "%s joined the cluster", f.Member)
			}
		}
	}
}

// addFindingOnce adds and returns a new finding. If the member already has one with this cause, it narrows the window
// of that finding instead, and returns nil.
func (a *analyzer) addFindingOnce(m Member, cause Cause, p Period) *finding {
	f := a.findingOf(m.ID, p.widened(time.Hour, time.Hour), hasCause(cause))
	if f == nil {
		f = a.addFinding(m.ID, p)
		f.Member = m
		return f
	}
	f.narrowWindow(p)
	return nil
}

// isJoining reports whether a member joined at about this time. Lost connections are normal then, because a new member
// reconnects to all peers after it has received a raft snapshot. Its promotion may be recorded only in the next span.
func (a *analyzer) isJoining(id joiner.ID, p Period) bool {
	return a.findingOf(id, p.widened(time.Minute, time.Minute), hasCause(Join)) != nil
}

// hasLeft reports whether a span's member left the cluster during that span, in which case its exit is expected.
func (a *analyzer) hasLeft(span Span) bool {
	return a.findingOf(span.Member, span.Period, hasCause(Removal)) != nil
}
