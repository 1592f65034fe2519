package joiner

import "time"

// stopNoticedAfter is how long a voter may still answer clients after its host has decided to stop it.
const stopNoticedAfter = Duration(2 * time.Second)

// PauseBetweenRestarts returns for how long after now no host can decide to stop its voter in a time slot, or zero if one
// can, or has just done so.
//
// The alarm NOSPACE may be cleared only in such a pause, and only if all voters have answered in it. Otherwise one host could
// take the restart lock while another is stopping without it.
func PauseBetweenRestarts(now time.Time) time.Duration {
	since := Duration(now.UnixNano()) % restartSlotLength
	if since < restartWindow+stopNoticedAfter {
		return 0
	}
	return time.Duration(restartSlotLength - since)
}
