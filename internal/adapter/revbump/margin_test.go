package revbump

import (
	"testing"
	"time"
)

// TestNeverBack simulates a busy cluster that runs between disasters. Each revision bump starts from data that is older
// than what clients have seen, and must still reach a higher revision than they have seen.
func TestNeverBack(t *testing.T) {
	const perSecond = 90_000
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	snapshot, seen := int64(4711), int64(5000)
	for _, after := range []time.Duration{0, 2 * time.Second, time.Minute, 2 * time.Second, 24 * time.Hour, 10 * 365 * 24 * time.Hour} {
		for _, from := range []string{"the first snapshot", "a survivor that has only the last jump"} {
			old := snapshot
			if from != "the first snapshot" {
				old = seen
			}
			now, seen = now.Add(after+2*time.Second), seen+perSecond*int64((after+2*time.Second)/time.Second)
			next := Revision(old, now)
			if next <= seen || next >= LongRevision {
				t.Fatalf("%s, from %s: revision %d after %d", now, from, next, seen)
			}
			seen = next
		}
	}
}

// TestAfterEarlierRelease starts from a revision that an earlier release has raised to the microseconds since 2020. That
// release may have raised it again at any time since.
func TestAfterEarlierRelease(t *testing.T) {
	first := time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)
	snapshot := first.Sub(epoch).Microseconds() + 4711
	for _, years := range []int{0, 1, 30, 200} {
		now := first.AddDate(years, 0, 1)
		if next := Revision(snapshot, now); next < now.Sub(epoch).Microseconds() || next >= 1<<53 {
			t.Errorf("%s: revision %d", now, next)
		}
	}
}

// TestClockSetBack restores a cluster twice on hosts whose clock is a day behind that of the jump before.
func TestClockSetBack(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	old := Revision(1, now)
	for _, clock := range []time.Time{now.AddDate(0, 0, -1), now.AddDate(0, 0, -2), time.Unix(0, 0)} {
		next := Revision(old, clock)
		if next < old+1e9 || next >= LongRevision {
			t.Errorf("%s: revision %d after %d", clock, next, old)
		}
		old = next
	}
}

// TestLateClock: a host whose clock is not set still leaves a margin.
func TestLateClock(t *testing.T) {
	unset := time.Unix(0, 0)
	for _, old := range []uint64{1e9, Index(1, time.Now())} {
		if index, term := Index(old, unset), Term(old, unset); index < old+1e9 || term < old+1e6 {
			t.Errorf("from %d: index %d, term %d", old, index, term)
		}
	}
}
