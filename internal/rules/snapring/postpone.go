package snapring

import (
	"cmp"
	"fmt"
	"time"
)

// MaxChangesInterval is half of the time for which setup lets etcd keep its history.
const MaxChangesInterval = 30 * time.Minute

// ParseChangesInterval parses a value of --snapshot-changes-every. An empty value means each minute.
func ParseChangesInterval(every string) (time.Duration, error) {
	interval, err := time.ParseDuration(cmp.Or(every, "1m"))
	if err != nil || interval < time.Minute || interval > MaxChangesInterval {
		return 0, fmt.Errorf("%q is not a duration from 1m to 30m", every)
	}
	return interval, nil
}

// Delay returns for how much longer than a tick the ring stays unwritten. A set interval of snapshots has no delay.
func (s Schedule) Delay(changesInterval time.Duration) time.Duration {
	if s != 0 {
		return 0
	}
	return max(changesInterval-s.Tick(), 0)
}

// MayPostpone reports whether a tick leaves a backlog to a later one. It never leaves it to a compaction.
func (s Schedule) MayPostpone(delay time.Duration, b Backlog, c Compaction) bool {
	// A negative age means that a clock was set back, or is behind that of the last writer.
	isRecent := delay > 0 && b.Age >= 0 && b.Age < delay+s.Tick()/2
	return isRecent && c.Announced <= b.Saved && !s.outlivesRetention(b, c)
}
