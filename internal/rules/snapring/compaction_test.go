package snapring

import (
	"slices"
	"testing"
	"time"
)

// simulateDay writes one revision in a minute. compaction returns what is known at a minute, and the revision up to which
// the history is gone by then.
func simulateDay(s Schedule, size int64, compaction func(minute int64) (Compaction, int64)) (snapshots, holes int) {
	var saved int64
	for minute := range int64(24 * 60) {
		known, compacted := compaction(minute)
		b := Backlog{Saved: saved, Current: minute, Age: time.Duration(minute-saved) * time.Minute}
		if !s.IsDue(size, b.Age) && !s.IsOvertaken(size, b, known) {
			continue
		}

		if compacted > saved {
			holes++
		}
		snapshots++
		saved = minute
	}
	return snapshots, holes
}

func TestScheduleFollowsCompaction(t *testing.T) {
	never := func(int64) (Compaction, int64) { return Compaction{}, 0 }
	for name, compaction := range map[string]func(int64) (Compaction, int64){
		"kube-apiserver": func(minute int64) (Compaction, int64) { return Compaction{Announced: minute / 5 * 5}, minute/5*5 - 5 },
		"periodic":       func(minute int64) (Compaction, int64) { return ParseRetention("periodic", "5m"), minute - 5 },
		"revision":       func(minute int64) (Compaction, int64) { return ParseRetention("revision", "8"), minute - 8 },
	} {
		for size := int64(10e6); size <= 500e6; size += 10e6 {
			usual, _ := simulateDay(0, size, never)
			snapshots, holes := simulateDay(0, size, compaction)

			if holes > 0 {
				t.Errorf("%s, %d bytes: %d holes", name, size, holes)
			}
			if snapshots > maxSpeedup*(usual+1) {
				t.Errorf("%s, %d bytes: %d snapshots instead of %d", name, size, snapshots, usual)
			}
		}

		if snapshots, _ := simulateDay(Schedule(time.Hour), 500e6, compaction); snapshots > 24 {
			t.Errorf("%s: an hourly schedule takes %d snapshots", name, snapshots)
		}
	}
}

func TestExtraSnapshotsGoFirst(t *testing.T) {
	now := time.Now()
	var slots []Slot
	for i := range int64(5) {
		slots = append(slots, Slot{Size: 10, From: 10*i + 1, Revision: 10*i + 10, Until: now, Extra: i > 1})
	}

	_, freed := MakeRoom(slots, Demand{DatabaseSize: 10, Budget: 50, Now: now})
	if want := slots[2:3]; !slices.Equal(freed, want) {
		t.Errorf("it gives up %v, want %v", freed, want)
	}
}
