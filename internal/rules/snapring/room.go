package snapring

import (
	"slices"
	"time"
)

// fullDiskPatience is how long the snapshots pause on a full disk before old ones are deleted for a new one. Otherwise
// a program that keeps filling the disk would take the whole history within minutes.
const fullDiskPatience = 30 * time.Minute

// Demand is the need for one more snapshot.
type Demand struct {
	DatabaseSize int64
	Budget       int64
	Now          time.Time
	// Missing is how many more bytes the disk must have free. Age is the time since the ring last had all of the
	// cluster's data.
	Missing int64
	Age     time.Duration
}

// MakeRoom divides the slots, which are ordered by age, into those that stay and those that are freed for a new
// snapshot. It first frees what no moment needs, and then the oldest snapshots. If the disk would still be too full,
// all stay.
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

	// Each snapshot is examined once, when it stops being protected.
	if i := len(kept) - protected - 1; isRedundant(kept, i) && !bordersOnAuthChange(kept, i) {
		free(i)
	}

	// Snapshots expire only as slots are needed, so a clock that jumps ahead cannot clear the ring.
	if len(freed) == 0 && isExpendable(kept, 0) && oldestHasExpired(kept, d.Now) {
		free(0)
	}

	for len(kept) > 0 && d.needsMoreRoom(kept, freed) {
		i, exists := d.nextToGo(kept, freed)
		if !exists {
			break
		}
		free(i)
	}

	if TotalSize(freed) < d.Missing {
		return slices.Clone(slots), nil
	}
	return kept, freed
}

// nextToGo returns the snapshot whose loss costs the least, unless all have to stay.
func (d Demand) nextToGo(kept, freed []Slot) (i int, exists bool) {
	candidates, newest := expendable(kept), len(kept)-1
	if len(candidates) == 0 {
		// Otherwise a bad sector in the newest snapshot would end the backups on this disk.
		return newest, kept[newest].Unreadable && d.diskStaysFull(freed)
	}

	if oldestHasExpired(kept, d.Now) {
		return leastValuable(kept, candidates), true
	}

	// The second newest may go too if it is bridged, because its predecessor then has all its revisions.
	mayBeBridged := candidates
	if !kept[newest].Unreadable {
		mayBeBridged = append(slices.Clip(candidates), newest-1)
	}
	if bridged, exists := d.dispensable(kept, mayBeBridged); exists {
		return bridged, true
	}
	return leastValuable(kept, candidates), d.Missing > 0 || !d.isMinimalChain(kept)
}

// protected is how many readable snapshots always stay, whatever the budget. If the newest one is damaged, another
// remains.
const protected = 2

// expendable returns the indexes of the snapshots that may be deleted, the oldest first. The newest one is not among
// them even if it is unreadable, because it may be intact, and have revisions that no other has.
func expendable(slots []Slot) (indexes []int) {
	readable := 0
	for i, s := range slices.Backward(slots) {
		if !s.Unreadable {
			readable++
		}
		if isProtected := !s.Unreadable && readable <= protected; !isProtected && i < len(slots)-1 {
			indexes = append(indexes, i)
		}
	}
	slices.Reverse(indexes)
	return indexes
}

func isExpendable(slots []Slot, i int) bool { return slices.Contains(expendable(slots), i) }

// isRedundant reports whether the successor of a snapshot reaches back to its predecessor, and whether both are
// readable. If such snapshots are overwritten, about one per compaction remains.
func isRedundant(slots []Slot, i int) bool {
	if i <= 0 {
		return false
	}

	// If one of the next ones is unreadable, this one may be among the two newest that are readable.
	neighbors := slots[i-1 : min(i+protected+1, len(slots))]
	areReadable := !slices.ContainsFunc(neighbors, func(s Slot) bool { return s.Unreadable })

	// A manifest that is renewed for hours drops its first checkpoints, so only the segments keep those times.
	before, next := slots[i-1], slots[i+1]
	keepsTimes := next.ChangesUntil == 0 || before.ChangesUntil >= next.Revision
	return areReadable && keepsTimes && next.From <= before.Revision
}

// bordersOnAuthChange is true for the snapshots before and after a change of users or roles, of which etcd keeps no
// history.
func bordersOnAuthChange(slots []Slot, i int) bool {
	return slots[i-1].Fingerprint != slots[i].Fingerprint || slots[i].Fingerprint != slots[i+1].Fingerprint
}

// oldestHasExpired judges a snapshot whose time is in the future by the next one.
func oldestHasExpired(slots []Slot, now time.Time) bool {
	i := slices.IndexFunc(slots, func(s Slot) bool { return !s.Until.After(now) })
	if i < 0 {
		return false
	}

	// The changes of a snapshot go on after its manifest was last renewed, at most until the next snapshot.
	mayReachFurther := slots[i].ChangesUntil != 0 && i+1 < len(slots) && !slots[i+1].Since.After(now)
	if mayReachFurther && now.Sub(slots[i+1].Since) <= Retention {
		return false
	}
	return now.Sub(slots[i].Until) > Retention
}

// leastValuable prefers a snapshot that was kept only for its users, so that users that come and go cannot displace the
// history of the keys. For the same reason, it next prefers those that compaction or a failing store have called for.
func leastValuable(slots []Slot, candidates []int) int {
	isForUsers := func(i int) bool { return isRedundant(slots, i) }
	isUnscheduled := func(i int) bool { return slots[i].Extra || (i > 0 && slots[i].Unreadable && slots[i-1].Unreadable) }
	for _, isCheap := range []func(int) bool{isForUsers, isUnscheduled} {
		if found := slices.IndexFunc(candidates, isCheap); found >= 0 {
			return candidates[found]
		}
	}
	return candidates[0]
}

func (d Demand) needsMoreRoom(kept, freed []Slot) bool {
	exceedsBudget := TotalSize(kept)+sizeOfChanges(kept)+d.expectedSize(kept[len(kept)-1]) > d.Budget
	return exceedsBudget || d.diskStaysFull(freed) || len(kept) >= MaxSlots
}

func (d Demand) diskStaysFull(freed []Slot) bool {
	return TotalSize(freed) < d.Missing && d.Age > fullDiskPatience
}

// expectedSize leaves room for growth, because the compressed size is known only afterwards.
func (d Demand) expectedSize(newest Slot) int64 {
	return min(d.DatabaseSize+d.DatabaseSize/100, 2*newest.Size)
}
