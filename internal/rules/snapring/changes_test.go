package snapring

import (
	"math"
	"math/rand/v2"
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
		"bo": {
			{Name: "b", After: 10, Revision: 20, Fingerprint: "bridge", Basis: "x"},
			{Name: "o", After: 20, Revision: 30, Fingerprint: "bridge"}, // by an older release
			{Name: "other basis", After: 30, Revision: 40, Fingerprint: "other", Basis: "y"},
		},
	} {
		var got string
		for _, s := range Follow(slices.SortedFunc(slices.Values(all), CompareSegments), Slot{Revision: 10, Basis: "x"}) {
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
// minutes. It returns the shortest window without a gap and the largest size, once the ring is full. A new user calls
// for a snapshot at one of userEvery steps, and so does enabling auth at the step authAt.
func month(database, changesPerMinute int64, userEvery int, authAt int64) (shortest time.Duration, largest int64) {
	const step = 10 * time.Minute
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	timeOf := func(revision int64) time.Time { return start.Add(time.Duration(revision) * step) }

	shortest = math.MaxInt64
	random := rand.New(rand.NewPCG(1, 1))
	slotAt := func(revision int64) Slot {
		s := Slot{Size: database, From: revision, Revision: revision, Since: timeOf(revision), Basis: "x"}
		s.HasAuth = revision >= authAt
		return s
	}

	slots := []Slot{slotAt(1)}
	var segments []Segment
	for revision := int64(2); revision < 30*24*6; revision++ {
		now := timeOf(revision)
		demand := Demand{DatabaseSize: database, Budget: DefaultBudget, Now: now}
		slots[len(slots)-1].Until = now
		slots = Shrink(slots, segments, demand, 1)
		segments = append(segments[len(SurplusSegments(segments, slots, DefaultBudget, false)):],
			Segment{Size: 10 * changesPerMinute, After: revision - 1, Revision: revision})

		newest := slots[len(slots)-1]
		isRoutine := IsTooLong(Follow(segments, newest), database, now.Sub(newest.Since), DefaultBudget)
		if hasNewUser := random.IntN(userEvery) == 0; hasNewUser || isRoutine || revision == authAt {
			demand.Now = now.Add(time.Second)
			slots, _ = MakeRoom(WithChanges(slots, segments), demand)
			slots = append(slots, slotAt(revision))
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
		for _, userEvery := range []int{math.MaxInt32, 300, 50} {
			if database < 500e6 && userEvery != math.MaxInt32 { // the budget has room for them
				continue
			}

			window, size := month(database, 100e3, userEvery, 0)
			t.Logf("%d MB, a user at one of %d steps: %s, %d MB", database/1e6, userEvery, window, size/1e6)
			if window < Retention {
				t.Error("that is less than a week")
			}
		}
	}
}

// TestEnablingAuthKeepsTheWeek has further new users, whose snapshots need room while the one for auth has to stay.
func TestEnablingAuthKeepsTheWeek(t *testing.T) {
	const stepsPerDay = 24 * 6
	for day := int64(14); day < 18; day++ {
		if window, _ := month(1e9, 100e3, stepsPerDay, day*stepsPerDay+30); window < Retention {
			t.Errorf("with auth from day %d, the window shrinks to %s, want a week", day, window)
		}
	}
}

func TestFirstSnapshotWithAuthStays(t *testing.T) {
	var slots []Slot
	for i, name := range []string{"a", "b", "c", "d"} {
		slots = append(slots, Slot{Name: name, Size: 10, From: int64(i + 1), Revision: int64(i + 1), ChangesUntil: 9, Basis: "x", HasAuth: i > 0})
	}
	if _, freed := MakeRoom(slots, Demand{DatabaseSize: 10, Budget: 20}); len(freed) != 1 || freed[0].Name != "c" {
		t.Errorf("%v are given up", freed)
	}
}

// TestSnapshotStaysForTheTimesOfItsChanges has a rotation, with its two snapshots, and an upgrade within the same hour.
func TestSnapshotStaysForTheTimesOfItsChanges(t *testing.T) {
	slots := []Slot{
		{Name: "new secret", From: 1, Revision: 10, ChangesUntil: 12},
		{Name: "old secret dropped", From: 1, Revision: 13, ChangesUntil: 99},
		{Name: "upgrade", From: 1, Revision: 100, ChangesUntil: 999},
		{Name: "newest", From: 900, Revision: 990},
	}
	if _, freed := MakeRoom(slots, Demand{Budget: DefaultBudget}); len(freed) > 0 {
		t.Errorf("MakeRoom() frees %v, want all to stay", freed)
	}
}

func TestHeavyWritesStayWithinTheBudget(t *testing.T) {
	for _, database := range []int64{100e6, 2e9} {
		const oneChain = DefaultBudget / 4 // the changes after the last snapshot come on top
		if _, size := month(database, 5e6, math.MaxInt32, 0); size > max(DefaultBudget, 3*database+DefaultBudget/2)+oneChain {
			t.Errorf("the ring of a database of %d bytes takes %d", database, size)
		}
	}
}
