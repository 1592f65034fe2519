package incident

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// findStorageEvents finds the full databases, the full disks and the defragmentations.
func (a *analyzer) findStorageEvents() {
	var alarms []*finding // the alarms that are still active
	for _, span := range a.sortedSpans {
		for _, id := range span.NoSpace {
			f := a.findingOf(id, span.Period, hasCause(FullDatabase))
			if f == nil { // every host sees the alarm
				f = a.addFinding(id, span.Period)
				f.conclude(FullDatabase, "the database of %s reached its quota", f.Member)
				f.addEvidence("etcd raised the alarm NOSPACE for it")
				f.Ongoing = slices.Contains(a.currentMember(id).Alarms, "NOSPACE")
				alarms = append(alarms, f)
			}
			f.narrowWindow(span.Period)
			f.quoteLog(span, LoggedQuota)
			if raised, found := span.firstLogLine(LoggedAlarm); found {
				f.setTime(raised.Time)
			}
		}
		if span.Disarmed {
			for _, f := range alarms {
				f.Ongoing = false
				f.alarmCleared = span.Period
				if l, found := span.firstLogLine(LoggedDisarm); found {
					f.alarmCleared = moment(l.Time)
				}
			}
			alarms = nil
		}
		if span.DiskFull && span.Exit == nil {
			f := a.addFinding(span.Member, span.Period)
			f.conclude(FullDisk, "the disk of %s filled up", f.Member)
			f.addEvidence("%s were free, and etcd exits if there is no space for the next file of its write-ahead log", format.Bytes(span.Free))
		}
		if span.Defrag > 0 {
			f := a.addFinding(span.Member, span.Period)
			f.conclude(Defragmentation, "the database of %s was defragmented", f.Member)
			f.setLength(time.Duration(span.Defrag))
		}
	}
}

// alarmOutage returns the period in which the cluster refused writes because a database was full. The second result is
// false if the alarm has been cleared, but no host recorded when.
func (a *analyzer) alarmOutage(f *finding) (_ Outage, known bool) {
	raised, ended := f.Window, f.alarmCleared
	if f.Exact {
		raised = moment(f.Time)
	}
	if f.Ongoing {
		ended = moment(a.Now)
	}
	p := Period{raised.From, ended.To}
	return Outage{Period: p, AtLeast: max(ended.From.Sub(raised.To), 0), AtMost: p.Length(), Ongoing: f.Ongoing}, !ended.To.IsZero()
}
