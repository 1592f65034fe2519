package snapring

import (
	"cmp"
	"time"
)

// MaxCheckpointAge is how long after a checkpoint a time still maps to it. That bridges the takeover by another member.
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
}

// WindowOf returns the window of a ring, without its end. The parameter dropped is the last result of DroppedUntil that was not zero.
func WindowOf(slots []Slot, dropped, now time.Time) (w Window) {
	slots = Complete(slots)
	for i, s := range slots {
		since := cmp.Or(s.Since, s.Until).Add(time.Second - 1).Truncate(time.Second)
		if w.From.IsZero() || w.From.After(s.Until) { // the clock may have been ahead
			w.From = since
		}
		if i > 0 && s.Oldest > slots[i-1].Last()+1 {
			w.LastLoss = since
			w.LastGap = since
		}
		followsPause := i > 0 && s.Since.Sub(slots[i-1].Until) > MaxCheckpointAge // neither has checkpoints on both sides of it
		if followsPause && slots[i-1].ChangesUntil < s.Revision {
			w.LastGap = since
		}
		w.LastGap = cmp.Or(s.Resumed, w.LastGap)
	}

	w.Shrunk = len(slots) > 0 && now.Sub(dropped) < Retention
	return w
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

// Resembles reports whether two windows differ so little that publishing the difference is not worth a write.
func (w Window) Resembles(other Window) bool {
	isClose := func(a, b time.Time) bool { return a.Sub(b).Abs() < time.Hour }
	return w.Shrunk == other.Shrunk && isClose(w.From, other.From) && isClose(w.LastGap, other.LastGap) && isClose(w.LastLoss, other.LastLoss)
}
