package revbump

import "time"

// What the lost members had reached is unknown. So each number jumps to that of a clock which
// runs faster than any cluster counts. A later jump then lands higher, whichever data it starts
// from: the same snapshot again, an older one, or a survivor that was behind.
var epoch = time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)

const (
	perWrite    = time.Microsecond // for revisions and indexes. They stay below 2^53, which JSON holds exactly
	perElection = time.Millisecond

	// leastAge leaves a margin if the clock of the host is not set.
	leastAge = 1000 * time.Second
)

// Most bounds the numbers from which a jump is possible. Only forged data has greater ones.
const Most = 1 << 62

// Revision returns the revision that follows old.
func Revision(old int64, now time.Time) int64 { return int64(above(uint64(old), perWrite, now)) }

// Index returns the raft index that follows old.
func Index(old uint64, now time.Time) uint64 { return above(old, perWrite, now) }

// Term returns the raft term that follows old.
func Term(old uint64, now time.Time) uint64 { return above(old, perElection, now) }

func above(old uint64, tick time.Duration, now time.Time) uint64 {
	clock := uint64(max(now.Sub(epoch), leastAge) / tick)
	if old >= clock { // this clock is late, or an earlier jump was wider
		return old + clock
	}
	return max(clock, old+uint64(time.Second/tick))
}
