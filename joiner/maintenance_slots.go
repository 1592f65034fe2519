package joiner

import (
	"slices"
	"time"
)

// stopNoticedAfter is how long a voter may still answer clients after its host has decided to stop it.
const stopNoticedAfter = Duration(2 * time.Second)

const (
	// maxClockSkew is by how much the clocks of two hosts are allowed to differ.
	maxClockSkew = 5 * time.Second
	// clockError is the error of a measured difference, because etcd reports its time in whole seconds.
	clockError = time.Second
	// maxSkewFromOutside still leaves a pause between two other hosts' time slots.
	maxSkewFromOutside = 3 * time.Second
)

// PauseToClearAlarm returns for how long after now no host can decide to stop its voter in a time slot, or zero if one
// can, or has just done so. clockAhead says how far the members' clocks are ahead of this host's, as far as that is known.
//
// The alarm NOSPACE may be cleared only in such a pause, and only if all voters have answered in it. Otherwise one host
// could take the restart lock while another is stopping without it.
func (s Status) PauseToClearAlarm(now time.Time, clockAhead map[ID]time.Duration) time.Duration {
	voters := sorted(mapped(s.Cluster.onlyVoters(), func(m Member) ID { return m.ID }))
	pause := time.Minute
	if len(voters) < 3 { // such a cluster has no time slots
		return pause
	}

	const slot, stopping = time.Duration(restartSlotLength), time.Duration(restartWindow + stopNoticedAfter)
	round := time.Duration(len(voters)) * slot
	for i, id := range voters {
		ahead, isMeasured := clockAhead[id]
		margin := maxClockSkew
		switch {
		case id == s.Self:
			margin = 0
		case isMeasured:
			margin = clockError
		case !slices.Contains(voters, s.Self):
			margin = maxSkewFromOutside
		}

		since := (time.Duration(now.Add(ahead+margin).UnixNano()) + round - time.Duration(i)*slot) % round
		if since < stopping+2*margin {
			return 0
		}
		pause = min(pause, round-since)
	}

	return pause
}
