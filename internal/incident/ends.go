package incident

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/format"
)

// stopTime is the most that lies between a request to restart etcd and its end.
const stopTime = 2 * time.Minute

func (t *teller) tellEnds() {
	for _, id := range t.reporters() {
		var lastEnd time.Time
		for i, span := range t.spans[id] {
			if span.End == nil || t.hasLeft(span) {
				continue
			}
			s := t.begin(id, span.Period)
			t.explainEnd(s, span, Period{later(lastEnd, span.From.Add(-stopTime)), span.To})
			lastEnd = span.To
			s.absent = true
			since := t.spans[id][i:]
			back := slices.IndexFunc(since, func(later Span) bool { return !later.Started.IsZero() })
			if back < 0 {
				s.Ongoing, s.reach.To = t.away(id), s.reach.To.Add(time.Minute)
				continue
			}
			started := since[back].Started
			s.reach.To = since[back].To
			switch {
			case !started.After(span.From): // by the rounding of etcd's start time
			case s.Exact:
				s.Lasted = max(started.Sub(s.Time), 0)
			default:
				s.Time = Period{span.From, earlier(span.To, started)}.middle()
			}
		}
	}
}

// explainEnd takes a request to restart within a period for the cause. One restart explains only one end.
func (t *teller) explainEnd(s *story, span Span, requestedIn Period) {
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
	asked, ours := t.marked(Restart, span.Member, requestedIn)

	switch {
	case loggedOOM || end.OOMKills > 0 && !orderly:
		s.conclude(OutOfMemory, "the kernel killed etcd on %s for lack of memory", s.Member)
		if end.OOMKills > 0 {
			s.note("the OOM killer ended %s there", format.Count(end.OOMKills, "process", "processes"))
		}
		s.quote(span, LoggedOOM, LoggedSignal)
	case ours && !failed && (orderly || !end.Abrupt):
		s.conclude(Restart, "elastic-etcd restarted etcd on %s", s.Member)
		s.at(asked)
	case orderly && end.Rebooted:
		s.conclude(Stop, "the host of %s was rebooted", s.Member)
		s.quote(span, LoggedStop)
	case orderly:
		s.conclude(Stop, "etcd on %s was told to stop, and shut down", s.Member)
		s.quote(span, LoggedStop)
	case loggedFull || span.DiskFull && !signalled && !end.Rebooted:
		s.conclude(FullDisk, "etcd on %s ended on a full disk", s.Member)
		if span.DiskFull {
			s.note("%s were free", format.Bytes(span.Free))
		}
		s.quote(span, LoggedDiskFull)
	case end.Abrupt && end.Rebooted:
		s.conclude(Killed, "the host of %s crashed, was reset or lost power", s.Member)
		s.note("it has booted anew, and etcd had not shut down")
		s.Remedy = "Read the end of journalctl --boot=-1 on that host, and the log of its hypervisor or its power supply."
	case end.Abrupt || failed:
		s.conclude(Killed, "etcd on %s was killed, or crashed", s.Member)
		if end.Abrupt {
			s.note("its process ended without closing its log")
		}
		s.quote(span, LoggedSignal, LoggedFailure)
	default:
		s.conclude(Unknown, "etcd on %s ended, and nothing shows how", s.Member)
		s.note("the process is gone, and neither a journal nor the data dir tells whether it shut down")
	}
}

// tellFull tells each alarm once, although every host sees it.
func (t *teller) tellFull() {
	is := func(c Cause) func(*story) bool { return func(s *story) bool { return s.Cause == c } }
	for _, span := range t.all() {
		for _, id := range span.NoSpace {
			s := t.storyOf(id, span.Period, is(FullDatabase))
			if s == nil {
				s = t.begin(id, span.Period)
				s.conclude(FullDatabase, "the database of %s reached its quota, and the cluster took no more writes", s.Member)
				s.note("etcd raised the alarm NOSPACE for it")
			}
			if s.Window = s.Window.overlap(span.Period); !s.Exact {
				s.Time = s.Window.middle()
			}
			s.reach = s.Window
			if id == span.Member {
				s.quote(span, LoggedQuota)
			}
			s.Ongoing = t.hasAlarm(id)
		}
		if span.DiskFull && span.End == nil {
			s := t.begin(span.Member, span.Period)
			s.conclude(FullDisk, "the disk of %s filled up", s.Member)
			s.note("%s were free, and etcd ends when it has no room for the next file of its log", format.Bytes(span.Free))
		}
	}
}

func (t *teller) tellDefragmentations() {
	for _, span := range t.all() {
		if span.Defrag > 0 {
			s := t.begin(span.Member, span.Period)
			s.conclude(Defragmentation, "the database of %s was defragmented", s.Member)
			s.lasted(time.Duration(span.Defrag))
		}
	}
}
