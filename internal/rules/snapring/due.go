package snapring

import (
	"cmp"
	"fmt"
	"time"
)

// Need says why a ring needs a snapshot.
type Need int

// The needs, by rising urgency.
const (
	NoNeed Need = iota
	// Routine is that of changed data in a ring that saves no changes, and of a chain that has become too long.
	Routine
	// Bridged means that the keys are saved, but that the newest snapshot has other users, members or alarms.
	Bridged
	// Interrupted means that no changes can be saved without a snapshot, as after a compaction.
	Interrupted
	// Replaced means that the chain is damaged, or that an operator has changed its basis.
	Replaced
)

// Early describes the last snapshot for the need Bridged or Interrupted. Clients can cause those at any rate.
//
// It is a stored format.
type Early struct {
	Time           time.Time `json:"time"`
	WasInterrupted bool      `json:"interrupted,omitempty"`
}

// After returns the record after another snapshot.
func (e Early) After(n Need, now time.Time) Early {
	if n != Bridged && n != Interrupted {
		return e
	}
	return Early{now.UTC(), n == Interrupted}
}

// IsDueEarly reports whether a snapshot is taken whatever the age of the last one is. A second one for the same reason waits
// for the interval.
func (s Schedule) IsDueEarly(databaseSize int64, n Need, last Early, now time.Time) bool {
	hasWaited := s.IsDue(databaseSize, now.Sub(last.Time))
	switch n {
	case Bridged:
		return hasWaited
	case Interrupted:
		return hasWaited || !last.WasInterrupted
	}
	return n == Replaced
}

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
	isRecent := delay > 0 && b.Age >= 0 && b.Age < delay+s.Tick()/2
	return isRecent && c.Announced <= b.Saved && !s.outlivesRetention(b, c)
}
