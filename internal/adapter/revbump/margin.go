package revbump

import "time"

// It is unknown which values the lost members had reached. So each number jumps to the value of a clock that
// starts at epoch and ticks faster than any cluster can count. A later jump therefore always reaches a higher
// value, whether it starts from the same snapshot again, from an older snapshot, or from a survivor that was
// behind.
var epoch = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

const (
	perRevision = 10 * time.Microsecond // one tick for revisions, which then stay below LongRevision until 2051
	perEntry    = time.Microsecond      // one tick for indexes, which then stay below 2^53 and so are exact in JSON
	perElection = time.Millisecond      // one tick for terms

	// minAge is the least time since epoch that is assumed. It ensures a jump of at least a billion revisions even if
	// the host's clock has not been set.
	minAge = 1e9 * perRevision
)

// LongRevision is the lowest revision with 15 digits. lua-cjson prints numbers with 14 significant digits, so its
// users compare and watch at a rounded revision from here on.
const LongRevision = 1e14

// Limit is the upper limit of the numbers that can be raised. Only forged data contains greater numbers.
const Limit = 1 << 62

// Revision returns the revision to which old is raised.
//
// Earlier releases of elastic-etcd raise revisions with the tick of the indexes, perEntry, which gives a revision above
// LongRevision. Such a cluster keeps that tick, because one of those releases may have raised its revision again since
// old was saved.
func Revision(old int64, now time.Time) int64 {
	tick := perRevision
	if old >= LongRevision {
		tick = perEntry
	}
	return int64(jumpAbove(uint64(old), tick, now))
}

// Index returns the raft index to which old is raised.
func Index(old uint64, now time.Time) uint64 { return jumpAbove(old, perEntry, now) }

// Term returns the raft term to which old is raised.
func Term(old uint64, now time.Time) uint64 { return jumpAbove(old, perElection, now) }

func jumpAbove(old uint64, tick time.Duration, now time.Time) uint64 {
	clock := uint64(max(now.Sub(epoch), minAge) / tick)
	if old >= clock { // this host's clock is behind, or an earlier jump went further
		return old + clock
	}
	return max(clock, old+uint64(time.Second/tick))
}
