package incident

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// stopTime is the most that lies between a request to restart etcd and its exit.
const stopTime = 2 * time.Minute

func (a *analyzer) findExits() {
	for _, id := range a.reporters() {
		var lastExit time.Time
		var down *finding
		for _, span := range a.byMember[id] {
			if span.End != nil && !a.hasLeft(span) {
				down = a.begin(id, span.Period)
				down.Time, down.absent, down.exited = span.exitBounds().middle(), true, true
				a.explainExit(down, span, Period{later(lastExit, span.From.Add(-stopTime)), span.To})
				lastExit = span.To
			}
			if down != nil && !span.Started.IsZero() {
				a.extend(down, span.Period)
				down.started = span.Started
				if down.Exact {
					down.setLength(max(span.Started.Sub(down.Time), 0))
				}
				down = nil
			}
		}
		if down != nil {
			a.extend(down, down.reach.widened(0, time.Minute))
			a.setOngoing(down, a.downToday(id))
		}
	}
}

// exitBounds returns the period in which etcd exited.
func (s Span) exitBounds() Period {
	bounds := s.Period
	if !s.End.Within.From.IsZero() {
		bounds = bounds.overlap(s.End.Within)
	}
	if s.Started.After(bounds.From) { // etcd rounds its start time
		bounds.To = earlier(bounds.To, s.Started)
	}
	return Period{bounds.From, later(bounds.From, bounds.To)}
}

// explainExit takes a request to restart within a period for the cause. One restart explains only one exit.
func (a *analyzer) explainExit(f *finding, span Span, requestedIn Period) {
	end := *span.End
	stop, stopping := span.logged(LoggedStop)
	failedFirst := func(topic Topic) bool {
		l, found := span.logged(topic)
		return found && (!stopping || l.Time.Before(stop.Time))
	}
	signalled := failedFirst(LoggedSignal)
	failed := signalled || failedFirst(LoggedFailure)
	orderly := !failed && (stopping || end.Orderly)
	_, loggedOOM := span.logged(LoggedOOM)
	_, loggedFull := span.logged(LoggedDiskFull)
	asked, ours := a.marked(Restart, span.Member, requestedIn)

	switch {
	case loggedOOM || (end.OOMKills > 0 && !orderly):
		f.conclude(OutOfMemory, "the kernel killed etcd on %s for lack of memory", f.Member)
		if end.OOMKills > 0 {
			f.addEvidence("the OOM killer killed %s there", format.Count(end.OOMKills, "process", "processes"))
		}
		f.quote(span, LoggedOOM, LoggedSignal)
	case ours && !failed && (orderly || !end.Abrupt):
		f.conclude(Restart, "elastic-etcd restarted etcd on %s", f.Member)
		f.setTime(asked)
	case orderly && end.Rebooted:
		f.conclude(Stop, "the host of %s was rebooted", f.Member)
		f.quote(span, LoggedStop)
	case orderly:
		f.conclude(Stop, "etcd on %s was stopped", f.Member)
		f.quote(span, LoggedStop)
	case loggedFull || (span.DiskFull && !signalled && !end.Rebooted):
		f.conclude(FullDisk, "etcd on %s exited on a full disk", f.Member)
		if span.DiskFull {
			f.addEvidence("%s were free", format.Bytes(span.Free))
		}
		f.quote(span, LoggedDiskFull)
	case end.Abrupt && end.Rebooted:
		f.conclude(Killed, "the host of %s crashed, was reset or lost power", f.Member)
		f.addEvidence("it has booted again, and etcd had not shut down")
		f.Remedy = "Check the power supply or the hypervisor, and read the last lines before the boot."
	case end.Abrupt || failed:
		f.conclude(Killed, "etcd on %s was killed or crashed", f.Member)
		if end.Abrupt {
			f.addEvidence("its process exited without closing its write-ahead log")
		}
		f.quote(span, LoggedSignal, LoggedFailure)
	default:
		f.conclude(Unknown, "etcd on %s exited, and nothing shows how", f.Member)
		f.addEvidence("the process is gone, and neither a log nor the data dir shows whether it shut down")
	}
}
