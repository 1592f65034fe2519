package snapring

import (
	"cmp"
	"math"
	"slices"
)

// Between the snapshots of a large database, each tick saves the changes. They are kept in segments, and a snapshot
// with the segments that follow it is a chain.

const (
	// A database below both sizes gets a snapshot at each tick instead, which costs as little.
	smallDatabase, smallSnapshot = bytesPerMinute, 2_000_000

	// MaxSegments bounds the requests of a listing.
	MaxSegments = 4000
	// These sizes weigh the number of objects against the upload, which sends the whole segment at each append.
	smallSegment, usualSegment, largeSegment = 100_000, 1_000_000, 32_000_000
	// A segment has the changes of usualTicks. With fewer than minTicks, a week would need more than MaxSegments.
	minTicks, usualTicks = 4, 10
)

// SavesChanges reports whether the ticks save the changes, given the sizes of the database and of its last snapshot.
func (s Schedule) SavesChanges(databaseSize, snapshotSize int64) bool {
	return s == 0 && (databaseSize >= smallDatabase || snapshotSize >= smallSnapshot)
}

// IsSegmentFull reports whether nothing more is appended to a segment that has the changes of so many ticks.
func IsSegmentFull(size int64, ticks int, budget int64) bool {
	switch {
	case ticks >= usualTicks:
		return size >= smallSegment
	case ticks >= minTicks:
		return size >= usualSegment
	}
	return size >= min(max(budget/MaxSegments, usualSegment), largeSegment)
}

// Segment describes the changes of the revisions after After, up to Revision.
//
// It is a stored format.
type Segment struct {
	Name     string `json:"name"`
	Size     int64  `json:"size"`
	After    int64  `json:"after"`
	Revision int64  `json:"revision"`
	// Fingerprint is that of the snapshots which have the same users. Without a Basis, it continues only those.
	Fingerprint string `json:"fingerprint"`
	// Basis is that of the snapshots which it can continue, whatever their users are. It may be absent.
	Basis string `json:"basis,omitempty"`
}

// CompareSegments orders segments as Follow needs them.
func CompareSegments(a, b Segment) int {
	return cmp.Or(cmp.Compare(a.After, b.After), cmp.Compare(b.Revision, a.Revision), cmp.Compare(a.Name, b.Name))
}

// Follow returns the segments that continue a snapshot without a gap. They may overlap, as after a takeover.
func Follow(sorted []Segment, snapshot Slot) (chain []Segment) {
	revision, fingerprint, basis := snapshot.Revision, snapshot.Fingerprint, snapshot.Basis
	for _, s := range sorted {
		if s.After > revision || s.Revision <= revision {
			continue
		}

		hasSameUsers := s.Fingerprint == fingerprint || s.Fingerprint == snapshot.Fingerprint
		if hasSameUsers || (basis != "" && s.Basis == basis) {
			chain = append(chain, s)
			revision, fingerprint, basis = s.Revision, s.Fingerprint, cmp.Or(s.Basis, basis)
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

// WithChanges returns the slots with their ChangesUntil and ChangesSize.
func WithChanges(slots []Slot, sorted []Segment) []Slot {
	slots = slices.Clone(slots)
	next := Slot{Revision: math.MaxInt64}
	for i, s := range slices.Backward(slots) {
		if !s.IsComplete() {
			continue
		}

		s.ChangesUntil, s.ChangesSize = 0, 0
		for _, segment := range Follow(sorted, s) {
			s.ChangesUntil = segment.Revision
			if segment.Revision <= next.Revision {
				s.ChangesSize += segment.Size
			}
		}
		if s.ChangesUntil >= next.Revision && next.Since.After(s.Until) { // as after the loss of a snapshot between them
			s.Until = next.Since
		}
		slots[i], next = s, s
	}
	return slots
}
