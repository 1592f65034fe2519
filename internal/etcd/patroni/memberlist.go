package patroni

import (
	"slices"
	"time"
)

// Patroni caches etcd's member list for ten times its ttl. It reads the list earlier only after a request has failed, and
// then asks only the members in its cache and the hosts with which it was started, because a reload does not update those
// (dcs/etcd.py). So if all members are replaced within that time, Patroni loses etcd until it is restarted.
const (
	// ttlsToLearn has one more ttl, for a new member to publish its client URLs and for Patroni's next request.
	ttlsToLearn = 10 + 1
	// startedTogether is the largest difference in uptime at which a member is not considered newer than another.
	startedTogether = 5 * time.Second
)

// Removal describes the removal of a running member by the uptimes of etcd. etcd does not record when a member has
// joined, so a member that was restarted looks new, which at worst causes a needless delay.
type Removal struct {
	Leaving   time.Duration
	Remaining []time.Duration // of the other healthy voters
}

// LeavesOnlyNewer reports whether all remaining members have started after the one that leaves.
func (r Removal) LeavesOnlyNewer() bool {
	return len(r.Remaining) > 0 && r.Leaving-slices.Max(r.Remaining) > startedTogether
}

// Delay returns how long the removal must wait until every running Patroni knows a remaining member, and the directory of
// the cluster that needs the longest.
func (r Removal) Delay(clusters []Cluster) (delay time.Duration, dir string) {
	if !r.LeavesOnlyNewer() {
		return 0, ""
	}

	for _, c := range clusters {
		left := ttlsToLearn*c.Timeouts.TTL - max(slices.Max(r.Remaining), 0)
		if c.HasNodes() && left > delay {
			delay = left
			dir = c.Dir
		}
	}
	return delay, dir
}
