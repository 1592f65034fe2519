package revbump

import (
	"testing"
	"time"
)

// TestNeverBack simulates a busy cluster that runs between disasters. Each revision bump starts from data that is older
// than what clients have seen, and must still reach a higher revision than they have seen.
func TestNeverBack(t *testing.T) {
	const perSecond = 100_000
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
			if next <= seen || next >= 1<<53 {
				t.Fatalf("%s, from %s: revision %d after %d", now, from, next, seen)
			}
			seen = next
		}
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
