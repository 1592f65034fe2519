package snapring

import (
	"cmp"
	"slices"
	"time"
)

// MaxCheckpointAge is how long after a checkpoint a time still maps to it. It is long enough that a takeover by another
// member leaves no gap.
const MaxCheckpointAge = 150 * time.Second

// Window is the period that a ring can restore. It is zero if the ring is empty.
//
// It is a stored format, as part of the host info. That omits Until, because publishing it would change the cluster's data,
// and so cause the next snapshot.
type Window struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"-"`
	// LastGap is the end of the last period that cannot be restored by its times. LastLoss is the end of the last one that
	// cannot be restored by its revisions either.
	LastGap  time.Time `json:"last_gap,omitzero"`
	LastLoss time.Time `json:"last_loss,omitzero"`
	// Shrunk means that snapshots from before From were deleted before they had expired.
	Shrunk bool `json:"shrunk,omitempty"`

	// A stored window may lack both of the following.
	Oldest int64 `json:"oldest,omitempty"` // the lowest revision
	Gaps   []Gap `json:"gaps,omitempty"`
}

// WindowOf returns the window of a ring, without its end. The parameter dropped is the last result of DroppedUntil that was not zero.
func WindowOf(slots []Slot, dropped, now time.Time) (w Window) {
	slots = Complete(slots)
	for _, s := range slots {
		if w.From.IsZero() || w.From.After(s.Until) { // the clock may have been ahead
			w.From = s.start()
		}
		w.Oldest = cmp.Or(w.Oldest, s.Oldest, s.From)
	}

	w.Shrunk = len(slots) > 0 && now.Sub(dropped) < Retention
	return w.WithGaps(GapsOf(slots, Slot.RoughPauses))
}

// DroppedUntil returns the last moment of the history that is lost at the old end of a ring if only some of its slots are
// kept. It is zero if none is lost there.
func DroppedUntil(slots, kept []Slot) (until time.Time) {
	kept = Complete(kept)
	for _, s := range Complete(slots) {
		if len(kept) > 0 && s.From >= kept[0].From {
			break
		}
		until = s.Until
	}
	return until
}

// publishedPrecision is how far a time in a published window may be from the current one.
const publishedPrecision = time.Hour

// Resembles reports whether two windows differ so little that publishing the difference is not worth a write. Each gap
// is worth one, because the hosts rely on each other's windows to cover their own gaps.
func (w Window) Resembles(other Window) bool {
	isClose := func(a, b time.Time) bool { return a.Sub(b).Abs() < publishedPrecision }
	hasSameGaps := slices.EqualFunc(w.Gaps, other.Gaps, Gap.equal)
	return w.Shrunk == other.Shrunk && isClose(w.From, other.From) && hasSameGaps
}
