package snapring

import (
	"cmp"
	"slices"
	"time"
)

// A new user or member calls for a snapshot, but the changes go on without a break. That snapshot is called bridged,
// because the snapshot before it, with the changes, can restore the same keys. So a ring that lacks space gives up a
// bridged snapshot before it shortens its window.

// halfAWeek is when the next regular snapshot of a chain is due.
const halfAWeek = Retention / 2

// isBridged reports whether the predecessor of a snapshot can restore all of its revisions, and whether the changes of
// both together are small enough. Without the snapshot, the two chains become one. A chain is deleted as a whole, so a
// long one would take most of the window with it.
func (d Demand) isBridged(slots []Slot, i int) bool {
	before, s := slots[i-1], slots[i]
	isSameChain := s.Basis != "" && s.Basis == before.Basis && before.Last() >= s.Last()
	size := before.ChangesSize + s.ChangesSize
	isSlow := s.Until.Sub(before.Since) >= Retention-24*time.Hour && size <= d.Budget/2 // a week fits anyway
	return isSameChain && !before.Unreadable && (size <= d.Budget/4 || isSlow)
}

// isIndispensable reports whether a bridged snapshot has to stay. Two do, if they are readable. One follows the first
// half week of the ring, and becomes the oldest snapshot when the present one expires. The other is the first since
// auth was last enabled, without which a restore would turn auth off.
func isIndispensable(slots []Slot, i int) bool {
	hasLasted := func(s Slot) bool { return s.Until.Sub(slots[0].Since) >= halfAWeek-time.Hour }
	succeedsOldest := i == slices.IndexFunc(slots, hasLasted)+1
	return !slots[i].Unreadable && (succeedsOldest || i == lastEnabling(slots))
}

// lastEnabling returns the last snapshot that has auth although its predecessor has not, or 0.
func lastEnabling(slots []Slot) (i int) {
	for i = len(slots) - 1; i > 0; i-- {
		if slots[i].HasAuth && !slots[i-1].HasAuth {
			break
		}
	}
	return i
}

// dispensable returns the first of the candidates that is bridged, and need not stay.
func (d Demand) dispensable(slots []Slot, candidates []int) (i int, exists bool) {
	for _, i := range candidates {
		if i > 0 && d.isBridged(slots, i) && !isIndispensable(slots, i) {
			return i, true
		}
	}
	return 0, false
}

// isMinimalChain reports whether slots of which none is dispensable are one chain, whose changes fit. The ring may then
// exceed its budget, because the loss of the oldest snapshot would halve the window. Such a chain has at most two
// indispensable snapshots between its oldest and its protected ones.
func (d Demand) isMinimalChain(slots []Slot) bool {
	for i := 1; i < len(slots)-1; i++ {
		if !d.isBridged(slots, i) {
			return false
		}
	}
	return sizeOfChanges(slots) <= d.Budget/2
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
	for ; steps > 0 && len(kept) > protected && isExpendable(kept, 0); steps-- {
		needed := segmentsAfter(sorted, kept[0].Revision)

		// A clock that jumps ahead must not clear the ring.
		latest := kept[len(kept)-protected].Until.Add(halfAWeek + time.Hour)
		now := slices.MinFunc([]time.Time{d.Now, latest}, time.Time.Compare)

		switch {
		case oldestHasExpired(kept, now) || len(needed) > MaxSegments:
			kept = without(kept, 0)
		case SizeOfSegments(needed) > roomForChanges(kept, d.Budget):
			i, _ := d.dispensable(kept, expendable(kept)) // or else the oldest
			kept = without(kept, i)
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
