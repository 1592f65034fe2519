//go:build long

package frequent

import (
	"testing"
	"time"
)

// TestPromiseHoldsForAMonth has no faults at first, so that the window reaches its full length.
func TestPromiseHoldsForAMonth(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	month := plan{length: 30 * day, eventEvery: 8 * 60, restoreEvery: 6 * 60, calm: 12 * day, isStoreSick: true}
	newStory(t, 2).play(month)
}
