package snapring

import (
	"strconv"
	"time"
)

// maxSpeedup limits how much more often than by its size the default schedule takes snapshots to keep up with compaction.
const maxSpeedup = 6

// Compaction is what is known about the next compactions. A zero field is unknown.
type Compaction struct {
	// Announced is the revision up to which a client will compact next.
	Announced int64
	// Period and Revisions are etcd's own retention.
	Period    time.Duration
	Revisions int64
}

// ParseRetention reads etcd's auto-compaction-mode and auto-compaction-retention.
func ParseRetention(mode, retention string) (c Compaction) {
	number, err := strconv.ParseInt(retention, 10, 32)
	switch {
	case mode == "revision":
		c.Revisions = number
	case err == nil:
		c.Period, _ = time.ParseDuration(retention + "h")
	default:
		c.Period, _ = time.ParseDuration(retention)
	}
	return c
}

// ShortestInterval returns the interval to which compaction can shorten the schedule.
func (s Schedule) ShortestInterval(databaseSize int64) time.Duration {
	if s != 0 {
		return time.Duration(s)
	}
	return max(s.Interval(databaseSize)/maxSpeedup, s.Tick())
}

// Backlog describes the revisions that no snapshot has yet.
type Backlog struct {
	Saved, Current int64 // the revisions of the newest snapshot and of the database
	Age            time.Duration
}

// IsOvertaken reports whether compaction is about to pass the newest snapshot, and the schedule can afford another.
func (s Schedule) IsOvertaken(databaseSize int64, b Backlog, c Compaction) bool {
	if s != 0 {
		return false
	}

	// A client announces once in its own interval, which limits the rate, so this need not wait for the exact tick.
	shortest := s.ShortestInterval(databaseSize)
	if c.Announced > b.Saved && b.Age+s.Tick()*5/4 >= shortest {
		return true
	}

	return s.outlivesRetention(b, c) && b.Age+s.Tick()/10 >= shortest
}

// outlivesRetention reports whether etcd's own compaction may reach a backlog before the next tick.
func (s Schedule) outlivesRetention(b Backlog, c Compaction) bool {
	// etcd samples its revision ten times in a period, so it may keep a tenth less.
	expires := c.Period > 0 && b.Age+s.Tick() >= c.Period-c.Period/10
	overflows := c.Revisions > 0 && b.Current-b.Saved >= c.Revisions/2
	return expires || overflows
}

// MinRevisions is the shortest retention in revisions that the writes of a usual tick fit into.
const MinRevisions = 1000

// IsRetentionTooShort reports whether etcd is likely to compact revisions before they are saved.
func (s Schedule) IsRetentionTooShort(databaseSize int64, c Compaction) bool {
	interval := s.ShortestInterval(databaseSize)
	if s.SavesChanges(databaseSize, 0) {
		interval = s.Tick()
	}
	return (c.Period > 0 && c.Period < interval) || (c.Revisions > 0 && c.Revisions < MinRevisions)
}
