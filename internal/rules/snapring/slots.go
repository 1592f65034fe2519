package snapring

import (
	"slices"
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
	// protected is how many of the newest snapshots are never overwritten, whatever the budget. If the newest one is damaged,
	// another remains.
	protected = 2
	// fullDiskPatience is how long the snapshots pause on a full disk before old ones are deleted for a new one. Otherwise a
	// program that keeps filling the disk would take the whole history within minutes.
	fullDiskPatience = 30 * time.Minute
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

	// Older releases write none of the following.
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
}

// Last returns the last revision that the snapshot and its changes can restore.
func (s Slot) Last() int64 { return max(s.Revision, s.ChangesUntil) }

// IsComplete reports whether the slot has a snapshot.
func (s Slot) IsComplete() bool { return s.Revision != 0 }

// Demand is the need for one more snapshot.
type Demand struct {
	DatabaseSize int64
	Budget       int64
	Now          time.Time
	// Missing is how many more bytes the disk must have free, and Age is that of the newest snapshot.
	Missing int64
	Age     time.Duration
	// AllReadBridges means that no member's host has a release whose restore stops at a change of users or members.
	AllReadBridges bool
}

// MakeRoom divides the slots, which are ordered by age, into those that stay and those that are given up. It first gives up
// what no moment needs, and then the oldest snapshots. If the disk would still be too full, all stay.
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
		freed = append(freed, kept[i])
		kept = without(kept, i)
	}

	if i := len(kept) - protected - 1; hasNoRevisionOfItsOwn(kept, i) && !bordersOnAuthChange(kept, i) {
		free(i)
	}

	// Snapshots expire only as slots are needed, so a clock that jumps ahead cannot clear the ring.
	needsSlot := len(freed) == 0 && len(kept) > protected
	if needsSlot && oldestHasExpired(kept, d.Now) {
		free(0)
	}

	for len(kept) > protected && d.needsMoreRoom(kept, freed) {
		hasExpired := oldestHasExpired(kept, d.Now)
		switch bridged := d.dispensable(kept[:len(kept)-1]); { // the last one will be among the two newest
		case bridged > 0 && !hasExpired:
			free(bridged)
		case !hasExpired && d.Missing <= 0 && d.isMinimalChain(kept):
			return kept, freed
		default:
			free(leastValuable(kept))
		}
	}

	if TotalSize(freed) < d.Missing {
		return slices.Clone(slots), nil
	}

	return kept, freed
}

// Complete returns the slots that have a snapshot.
func Complete(slots []Slot) []Slot {
	return filter.Keep(slots, func(s Slot) bool { return s.IsComplete() })
}

// hasNoRevisionOfItsOwn reports whether the successor of a snapshot reaches back to its predecessor. If such snapshots are
// overwritten, about one per compaction remains.
func hasNoRevisionOfItsOwn(slots []Slot, i int) bool {
	return i > 0 && slots[i+1].From <= slots[i-1].Revision
}

// bordersOnAuthChange is true for the snapshots before and after a change of users or roles, of which etcd keeps no history.
func bordersOnAuthChange(slots []Slot, i int) bool {
	return slots[i-1].Fingerprint != slots[i].Fingerprint || slots[i].Fingerprint != slots[i+1].Fingerprint
}

// oldestHasExpired judges a snapshot whose time is in the future by the next one.
func oldestHasExpired(slots []Slot, now time.Time) bool {
	i := slices.IndexFunc(slots, func(s Slot) bool { return !s.Until.After(now) })
	return i >= 0 && now.Sub(slots[i].Until) > Retention
}

// leastValuable prefers a snapshot that was kept only for its users, so that users that come and go cannot displace the
// history of the keys. Next come the extra snapshots, so that they do not make the oldest one younger.
func leastValuable(slots []Slot) int {
	for i := range len(slots) - protected {
		if hasNoRevisionOfItsOwn(slots, i) {
			return i
		}
	}
	return max(slices.IndexFunc(slots[:len(slots)-protected], func(s Slot) bool { return s.Extra }), 0)
}

func (d Demand) needsMoreRoom(kept, freed []Slot) bool {
	exceedsBudget := TotalSize(kept)+sizeOfChanges(kept)+d.expectedSize(kept[len(kept)-1]) > d.Budget
	diskStaysFull := TotalSize(freed) < d.Missing && d.Age > fullDiskPatience
	return exceedsBudget || diskStaysFull || len(kept) >= MaxSlots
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
