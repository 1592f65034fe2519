package snapring

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestFollow(t *testing.T) {
	segment := func(name string, after, revision int64) Segment {
		return Segment{Name: name, After: after, Revision: revision}
	}
	for want, all := range map[string][]Segment{
		"ab": {segment("old", 1, 10), segment("a", 5, 20), segment("b", 20, 30), segment("after a gap", 31, 40)},
		"ac": {segment("a", 10, 25), segment("shorter", 10, 20), segment("c", 20, 30)},
		"a":  {segment("a", 10, 20), {Name: "other users", After: 20, Revision: 30, Fingerprint: "other"}},
	} {
		var got string
		for _, s := range Follow(slices.SortedFunc(slices.Values(all), CompareSegments), 10, "") {
			got += s.Name
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWhoSavesChanges(t *testing.T) {
	for _, c := range []struct {
		schedule           Schedule
		database, snapshot int64
		want               bool
	}{
		{0, 10e6, 1e6, false}, // Patroni
		{0, 20e6, 1e6, true},
		{0, 3e6, 2e6, true},
		{Schedule(time.Minute), 500e6, 500e6, false},
	} {
		if got := c.schedule.SavesChanges(c.database, c.snapshot); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

// month runs the rules for a database whose snapshots do not compress, with a segment of one revision every ten
// minutes. It returns the shortest window without a gap and the largest size, once the ring is full.
func month(database, changesPerMinute int64) (shortest time.Duration, largest int64) {
	const step = 10 * time.Minute
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	timeOf := func(revision int64) time.Time { return start.Add(time.Duration(revision) * step) }

	shortest = math.MaxInt64
	slots := []Slot{{Size: database, From: 1, Revision: 1}}
	var segments []Segment
	for revision := int64(2); revision < 30*24*6; revision++ {
		now, newest := timeOf(revision), &slots[len(slots)-1]
		newest.Until = now
		segments = append(segments[len(SurplusSegments(segments, slots, DefaultBudget)):],
			Segment{Size: 10 * changesPerMinute, After: revision - 1, Revision: revision})

		chain := Chain{SnapshotSize: database, Age: now.Sub(timeOf(newest.Revision)), Segments: Follow(segments, newest.Revision, "")}
		if chain.NeedsSnapshot(DefaultBudget) {
			slots, _ = MakeRoom(WithChanges(slots, segments), Demand{DatabaseSize: database, Budget: DefaultBudget, Now: now})
			slots = append(slots, Slot{Size: database, From: revision, Revision: revision})
		}

		if now.Sub(start) > 2*Retention {
			first := slices.IndexFunc(slots, func(s Slot) bool { return s.Revision >= segments[0].After })
			shortest = min(shortest, now.Sub(timeOf(slots[first].Revision)))
			largest = max(largest, TotalSize(slots)+SizeOfSegments(segments))
		}
	}

	return shortest, largest
}

func TestChangesReachBackAWeek(t *testing.T) {
	for _, database := range []int64{20e6, 100e6, 400e6, 500e6, 600e6, 1e9, 2e9, 8e9} {
		window, size := month(database, 100e3)
		t.Logf("%d MB: %s, %d MB", database/1e6, window, size/1e6)
		if window < Retention {
			t.Errorf("a database of %d bytes has a window of %s", database, window)
		}
	}
}

func TestHeavyWritesStayWithinTheBudget(t *testing.T) {
	for _, database := range []int64{100e6, 2e9} {
		const oneChain = DefaultBudget / 4 // the changes after the last snapshot come on top
		if _, size := month(database, 5e6); size > max(DefaultBudget, 3*database+DefaultBudget/2)+oneChain {
			t.Errorf("the ring of a database of %d bytes takes %d", database, size)
		}
	}
}
