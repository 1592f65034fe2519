package snapring

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

const (
	// Retention is how far back the snapshots reach, if the budget suffices.
	Retention = 7 * 24 * time.Hour
	// DefaultBudget is the size, in bytes, that the snapshots of a timeline may have together.
	DefaultBudget = 4_000_000_000
	// MaxSlots suffices for a week of Kubernetes, which compacts every five minutes.
	MaxSlots = 2100
)

// Slot describes the snapshot in a slot. It is a summary of the manifest, so that the writer need not read that again.
//
// In a complete slot, Oldest <= From <= Revision, and Since <= Until. In a ring, the revisions of complete slots never
// fall. An incomplete slot has only a name and a size: its file is damaged, or is being overwritten.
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

	// A stored slot may lack all of the following.
	Since       time.Time `json:"since,omitzero"`        // the first moment that it knows
	Resumed     time.Time `json:"resumed,omitzero"`      // the end of the last pause between its checkpoints
	Oldest      int64     `json:"oldest,omitempty"`      // the lowest revision that compaction had left
	Fingerprint string    `json:"fingerprint,omitempty"` // changes with etcd's users and roles
	Basis       string    `json:"basis,omitempty"`       // see Segment
	HasAuth     bool      `json:"auth,omitempty"`
	// Extra means that only compaction has called for the snapshot.
	Extra bool `json:"extra,omitempty"`
	// ChangesUntil is the last revision of the segments that follow the snapshot, or zero. ChangesSize is the size of
	// those that end before the next snapshot does.
	ChangesUntil int64 `json:"changes_until,omitempty"`
	ChangesSize  int64 `json:"changes_size,omitempty"`
	// Stamp changes if anyone writes to the file.
	Stamp string `json:"stamp,omitempty"`
	// Unreadable means that the store has failed to deliver the snapshot or its manifest. If the writer has never seen
	// that manifest, Revision and Until are only upper bounds.
	Unreadable bool `json:"unreadable,omitempty"`
	// Retry is set if the snapshot itself has failed. It is when the writer next reads all of it.
	Retry time.Time `json:"retry,omitzero"`
}

// Last returns the last revision that the snapshot and its changes can restore.
func (s Slot) Last() int64 { return max(s.Revision, s.ChangesUntil) }

// IsComplete reports whether the slot has a snapshot.
func (s Slot) IsComplete() bool { return s.Revision != 0 }

// Complete returns the slots that have a snapshot.
func Complete(slots []Slot) []Slot {
	return filter.Keep(slots, func(s Slot) bool { return s.IsComplete() })
}

// TotalSize returns the bytes that the slots take.
func TotalSize(slots []Slot) (total int64) {
	for _, s := range slots {
		total += s.Size
	}
	return total
}

// DiskShare is how much of a disk a ring may take: a quarter of the space that would be free without it. If other files
// fill the disk for a day, the ring stops growing, but it does not shrink.
//
// It is a stored format.
type DiskShare struct {
	Bytes   int64     `json:"bytes"`
	Updated time.Time `json:"updated"`
}

// After returns the share after the disk was found to have so many bytes free.
func (s DiskShare) After(slots []Slot, free int64, now time.Time) DiskShare {
	inUse := TotalSize(slots) + sizeOfChanges(slots)
	quarter := inUse/4 + free/4
	if quarter < s.Bytes && now.Sub(s.Updated).Abs() < 24*time.Hour {
		return s
	}

	if len(slots) > 0 {
		inUse += 2 * slots[len(slots)-1].Size // see expectedSize
	}
	if s.Bytes != 0 {
		inUse = min(inUse, s.Bytes)
	}
	return DiskShare{Bytes: max(quarter, inUse), Updated: now.UTC()}
}
