package snapring

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Between the snapshots of a large database, each tick saves the changes. They are kept in segments, and a snapshot
// with the segments that follow it is a chain.

const (
	// A database below both sizes gets a snapshot at each tick instead, which costs as little.
	smallDatabase, smallSnapshot = bytesPerMinute, 2_000_000

	// MaxSegments bounds the requests of a listing.
	MaxSegments = 4000
	// minSegmentSize weighs the number of objects against the upload, which sends the whole segment at each append.
	minSegmentSize, maxSegmentSize = 1_000_000, 32_000_000
)

// SavesChanges reports whether the ticks save the changes, given the sizes of the database and of its last snapshot.
func (s Schedule) SavesChanges(databaseSize, snapshotSize int64) bool {
	return s == 0 && (databaseSize >= smallDatabase || snapshotSize >= smallSnapshot)
}

// SegmentSize returns the size from which nothing is appended to a segment.
func SegmentSize(budget int64) int64 {
	return min(max(budget/MaxSegments, minSegmentSize), maxSegmentSize)
}

// Segment describes the changes of the revisions after After, up to Revision.
//
// It is a stored format.
type Segment struct {
	Name     string `json:"name"`
	Size     int64  `json:"size"`
	After    int64  `json:"after"`
	Revision int64  `json:"revision"`
	// Fingerprint is that of the snapshots which the segment can continue.
	Fingerprint string `json:"fingerprint"`
}

// CompareSegments orders segments as Follow needs them.
func CompareSegments(a, b Segment) int {
	return cmp.Or(cmp.Compare(a.After, b.After), cmp.Compare(b.Revision, a.Revision), cmp.Compare(a.Name, b.Name))
}

// Follow returns the segments that continue a snapshot without a gap. They may overlap, as after a takeover.
func Follow(sorted []Segment, revision int64, fingerprint string) (chain []Segment) {
	for _, s := range sorted {
		if s.After <= revision && s.Revision > revision && s.Fingerprint == fingerprint {
			chain = append(chain, s)
			revision = s.Revision
		}
	}
	return chain
}

// SizeOfSegments returns the bytes that the segments take.
func SizeOfSegments(all []Segment) (total int64) {
	for _, s := range all {
		total += s.Size
	}
	return total
}

// Chain is the newest snapshot with the changes after it.
type Chain struct {
	SnapshotSize int64
	Age          time.Duration // of the snapshot
	Segments     []Segment
}

// NeedsSnapshot reports whether an unbroken chain has become too long. Changes that outweigh their snapshot slow a
// restore down, and three snapshots that are half a week apart reach back a whole week.
func (c Chain) NeedsSnapshot(budget int64) bool {
	isHeavy := SizeOfSegments(c.Segments) > min(c.SnapshotSize, budget/4) || len(c.Segments) > MaxSegments/2
	clockWentBack := c.Age < 0
	return isHeavy || c.Age >= Retention/2 || clockWentBack
}

// SurplusSegments returns the segments to give up, the oldest first: those before the oldest snapshot, and those that
// exceed the budget. The changes may always take half of it, because the snapshots of a large database would leave them
// nothing. Those after the newest snapshot always stay.
func SurplusSegments(sorted []Segment, slots []Slot, budget int64) (surplus []Segment) {
	slots = Complete(slots)
	if len(slots) == 0 {
		return nil
	}

	excess := SizeOfSegments(sorted) - max(budget-TotalSize(slots), budget/2)
	for _, s := range sorted {
		isUseless := s.Revision <= slots[0].Revision
		isTooMuch := excess > 0 || len(sorted)-len(surplus) > MaxSegments
		if isUseless || (isTooMuch && s.Revision <= slots[len(slots)-1].Revision) {
			surplus = append(surplus, s)
			excess -= s.Size
		}
	}
	return surplus
}

// WithChanges returns the slots with their ChangesUntil and ChangesSize.
func WithChanges(slots []Slot, sorted []Segment) []Slot {
	slots = slices.Clone(slots)
	next := int64(math.MaxInt64)
	for i, s := range slices.Backward(slots) {
		if !s.IsComplete() {
			continue
		}

		s.ChangesUntil, s.ChangesSize = 0, 0
		for _, segment := range Follow(sorted, s.Revision, s.Fingerprint) {
			s.ChangesUntil = segment.Revision
			if segment.Revision <= next {
				s.ChangesSize += segment.Size
			}
		}
		slots[i], next = s, s.Revision
	}
	return slots
}
