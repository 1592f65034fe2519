package ring

import (
	"slices"
	"time"
)

const (
	// Retention is how far back the snapshots reach, if the budget suffices.
	Retention = 7 * 24 * time.Hour
	// DefaultBudget is the size, in bytes, that the snapshots of a timeline may have together.
	DefaultBudget = 4_000_000_000
	// MaxSlots suffices for a week of Kubernetes, which compacts every five minutes.
	MaxSlots = 2100
	// protected is how many of the newest snapshots are never overwritten, whatever the budget. If the newest one is damaged,
	// another remains.
	protected = 2
)

// Slot describes the snapshot in a slot.
//
// It is a stored format.
type Slot struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
	// From and Revision are the first and the last revision that the snapshot can restore by their times. Both are zero
	// while the slot is being overwritten.
	From     int64 `json:"from,omitempty"`
	Revision int64 `json:"revision,omitempty"`
	// Until is the last moment that it knows.
	Until time.Time `json:"until,omitzero"`
}

// IsComplete reports whether the slot has a snapshot.
func (s Slot) IsComplete() bool { return s.Revision != 0 }

// Demand is the need for one more snapshot.
type Demand struct {
	DatabaseSize int64
	Budget       int64
	Now          time.Time
}

// MakeRoom divides the slots, which are ordered by age, into those that stay and those that are given up. It first gives up
// what no moment needs, and then the oldest snapshots.
func MakeRoom(slots []Slot, d Demand) (kept, freed []Slot) {
	kept = make([]Slot, 0, len(slots)+1)
	for _, s := range slots {
		if s.IsComplete() {
			kept = append(kept, s)
		} else {
			freed = append(freed, s)
		}
	}
	free := func(i int) {
		freed = append(freed, Slot{Name: kept[i].Name, Size: kept[i].Size})
		kept = slices.Delete(kept, i, i+1)
	}
	// A snapshot is redundant if its successor reaches back to its predecessor. So about one per compaction remains.
	if i := len(kept) - protected - 1; i > 0 && kept[i+1].From <= kept[i-1].Revision {
		free(i)
	}
	// Snapshots expire only as slots are needed, so a clock that jumps ahead cannot clear the ring.
	needsSlot := len(freed) == 0 && len(kept) > protected
	if needsSlot && (d.Now.Sub(kept[0].Until) > Retention || len(kept) >= MaxSlots) {
		free(0)
	}
	for len(kept) > protected && TotalSize(kept)+d.expectedSize(kept[len(kept)-1]) > d.Budget {
		free(0)
	}
	return kept, freed
}

// expectedSize leaves room for growth, because the compressed size is known only afterwards.
func (d Demand) expectedSize(newest Slot) int64 {
	return min(d.DatabaseSize+d.DatabaseSize/100, 2*newest.Size)
}

// TotalSize returns the bytes that the slots take.
func TotalSize(slots []Slot) (total int64) {
	for _, s := range slots {
		total += s.Size
	}
	return total
}
