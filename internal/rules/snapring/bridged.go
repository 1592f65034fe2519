package snapring

import (
	"cmp"
	"slices"
	"time"
)

// A new user or member calls for a snapshot, but the changes go on. The snapshot before it can then restore the same keys,
// so a ring that lacks space gives up such a bridged snapshot before it shortens its window.

// halfAWeek is when the next regular snapshot of a chain is due.
const halfAWeek = Retention / 2

// isBridged reports whether the predecessor of a snapshot restores all of its revisions, and has not too many changes for that.
// A chain is given up as a whole, so a long one would take most of the window with it.
func (d Demand) isBridged(slots []Slot, i int) bool {
	before, s := slots[i-1], slots[i]
	isSameChain := s.Basis != "" && s.Basis == before.Basis && before.Last() >= s.Last()
	size := before.ChangesSize + s.ChangesSize
	isSlow := s.Until.Sub(before.Since) >= Retention-24*time.Hour && size <= d.Budget/2 // a week fits anyway
	return d.AllReadBridges && isSameChain && (size <= d.Budget/4 || isSlow)
}

// isIndispensable reports whether a bridged snapshot has to stay. Without the first one with auth, a restore would turn
// auth off. And one must be there to become the oldest when that expires.
func isIndispensable(slots []Slot, i int) bool {
	hasLasted := func(s Slot) bool { return s.Until.Sub(slots[0].Since) >= halfAWeek-time.Hour }
	succeedsOldest := i == slices.IndexFunc(slots, hasLasted)+1
	return succeedsOldest || (slots[i].HasAuth && !slots[i-1].HasAuth)
}

// dispensable returns the first bridged snapshot that can be given up, or 0.
func (d Demand) dispensable(slots []Slot) int {
	for i := 1; i < len(slots); i++ {
		if d.isBridged(slots, i) && !isIndispensable(slots, i) {
			return i
		}
	}
	return 0
}

// isMinimalChain reports whether the slots are one chain that needs each of them for its week, and whose changes fit.
func (d Demand) isMinimalChain(slots []Slot) bool {
	const maxMinimal = 3
	return len(slots) == maxMinimal && d.isBridged(slots, 1) && isIndispensable(slots, 1) && sizeOfChanges(slots) <= d.Budget/2
}

// without removes a slot. If the changes of its predecessor reach as far, that takes over its period.
func without(slots []Slot, i int) []Slot {
	if s := slots[i]; i > 0 && slots[i-1].ChangesUntil >= s.Last() {
		before := &slots[i-1]
		before.Until, before.Resumed = s.Until, cmp.Or(s.Resumed, before.Resumed)
		before.ChangesSize += s.ChangesSize
	}
	return slices.Delete(slots, i, i+1)
}

func sizeOfChanges(slots []Slot) (total int64) {
	for _, s := range slots {
		total += s.ChangesSize
	}
	return total
}

// Shrink returns the slots that stay between two snapshots, as time passes and changes are added. The changes may always take
// half of the budget, because the snapshots of a large database would leave them nothing. Each step gives up one snapshot.
func Shrink(slots []Slot, sorted []Segment, d Demand, steps int) []Slot {
	kept := Complete(slots)
	for ; steps > 0 && len(kept) > protected; steps-- {
		needed := segmentsAfter(sorted, kept[0].Revision)

		// A clock that jumps ahead must not clear the ring.
		latest := kept[len(kept)-protected].Until.Add(halfAWeek + time.Hour)
		now := slices.MinFunc([]time.Time{d.Now, latest}, time.Time.Compare)

		switch {
		case oldestHasExpired(kept, now) || len(needed) > MaxSegments:
			kept = without(kept, 0)
		case SizeOfSegments(needed) > roomForChanges(kept, d.Budget):
			kept = without(kept, d.dispensable(kept[:len(kept)-protected]))
		default:
			return kept
		}
	}
	return kept
}

func roomForChanges(slots []Slot, budget int64) int64 { return max(budget-TotalSize(slots), budget/2) }

func segmentsAfter(sorted []Segment, revision int64) []Segment {
	for len(sorted) > 0 && sorted[0].Revision <= revision {
		sorted = sorted[1:]
	}
	return sorted
}

// SurplusSegments returns the segments before the oldest snapshot. If a snapshot was lost to damage, daily ones take its
// place, so those segments stay while they fit.
func SurplusSegments(sorted []Segment, slots []Slot, budget int64, hadDamage bool) (surplus []Segment) {
	slots = Complete(slots)
	if len(slots) == 0 {
		return nil
	}

	excess := SizeOfSegments(sorted) - roomForChanges(slots, budget)
	for _, s := range sorted {
		mayStay := hadDamage && excess <= 0 && len(sorted)-len(surplus) <= MaxSegments
		if s.Revision <= slots[0].Revision && !mayStay {
			surplus = append(surplus, s)
			excess -= s.Size
		}
	}
	return surplus
}
