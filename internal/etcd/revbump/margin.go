package revbump

import "time"

// It is unknown which values the lost members had reached. So each number jumps to the value of a clock that
// starts at epoch and ticks faster than any cluster can count. A later jump therefore always reaches a higher
// value, whether it starts from the same snapshot again, from an older snapshot, or from a survivor that was
// behind.
var epoch = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

const (
	perWrite    = time.Microsecond // one tick for revisions and indexes, which then stay below 2^53 and so are exact in JSON
	perElection = time.Millisecond // one tick for terms

	// minAge is the least time since epoch that is assumed. It ensures a jump even if the host's clock has not been
	// set.
	minAge = 1000 * time.Second
)

// Limit is the upper limit of the numbers that can be raised. Only forged data contains greater numbers.
const Limit = 1 << 62

// Revision returns the revision to which old is raised.
func Revision(old int64, now time.Time) int64 { return int64(jumpAbove(uint64(old), perWrite, now)) }

// Index returns the raft index to which old is raised.
func Index(old uint64, now time.Time) uint64 { return jumpAbove(old, perWrite, now) }

// Term returns the raft term to which old is raised.
func Term(old uint64, now time.Time) uint64 { return jumpAbove(old, perElection, now) }

func jumpAbove(old uint64, tick time.Duration, now time.Time) uint64 {
	clock := uint64(max(now.Sub(epoch), minAge) / tick)
	if old >= clock { // this host's clock is behind, or an earlier jump went further
		return old + clock
	}
	return max(clock, old+uint64(time.Second/tick))
}
