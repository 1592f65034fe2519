package patroni

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// An etcd with the defect stop-fails-requests answers a request that is in progress at its stop with the gRPC status
// Unknown. If that request renews the lease of the leader key, Patroni does not try another member, but demotes its
// primary. Such a member must therefore stop between two renewals, which are loop_wait apart.

const (
	leasePoll = 200 * time.Millisecond
	// maxRenewalWait limits the wait, because any application may have written a cluster's loop_wait.
	maxRenewalWait = 30 * time.Second
)

// leaderLease follows the lease of a leader key. Its remaining time does not tell when Patroni has renewed it, because
// a new leader of etcd extends all leases. So a renewal counts only once it has been seen.
type leaderLease struct {
	key      string
	loopWait time.Duration
	left     time.Duration // at the last reading
	read     time.Time
	renewed  time.Time // the reading before the last renewal, or zero
}

// leaderLeases returns the leases of the clusters that would demote a primary after a failed renewal.
func leaderLeases(clusters []Cluster) (leases []*leaderLease) {
	for _, c := range clusters {
		if c.HasNodes() && !c.Leaderless && !c.isPaused() {
			leases = append(leases, &leaderLease{key: c.Dir + "/leader", loopWait: c.Timeouts.LoopWait, left: math.MaxInt64})
		}
	}
	return leases
}

func (l *leaderLease) update(left time.Duration, now time.Time) {
	if left > l.left {
		l.renewed = l.read
	}
	l.left, l.read = left, now
}

// mayBeDue reports whether the next renewal may come in less than half of loop_wait.
func (l *leaderLease) mayBeDue(now time.Time) bool {
	return l.left > 0 && now.Sub(l.renewed) > l.loopWait/2
}

// renewalWait returns how long to look for a moment at which no renewal is due. The first loop_wait shows each lease's
// renewal. If the second has no such moment, none will, because the renewals repeat.
func renewalWait(leases []*leaderLease) (longest time.Duration) {
	for _, l := range leases {
		longest = max(longest, 2*l.loopWait)
	}
	return min(longest, maxRenewalWait)
}

// nextRenewal returns the earliest time at which one of the leases is renewed again, if any of them exists.
func nextRenewal(leases []*leaderLease) (next time.Time, known bool) {
	for _, l := range leases {
		due := l.renewed.Add(l.loopWait)
		isEarliest := !known || due.Before(next)
		if l.left > 0 && isEarliest {
			next, known = due, true
		}
	}
	return next, known
}

// AwaitRenewals waits until this host's member can stop without failing a renewal of Patroni's leader key. If it has
// found such a moment, it returns the time of the next renewal. It never prevents a restart: it gives up after a
// while, and does not delay the repair of a member.
func (pc Checker) AwaitRenewals(ctx context.Context, s joiner.Status) (next time.Time, known bool) {
	if !s.Own().FailsRequestsAtStop() || !needsNoRepair(s) {
		return next, false
	}

	search, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	found, err := Read(search, pc.API, s.Cluster.ID)
	if err != nil {
		pc.Log.Debug(err) // the clusters that were found so far are still protected
	}

	leases := leaderLeases(found.Clusters)
	if len(leases) == 0 {
		return next, false
	}

	logrole.Activity.In(pc.Log).Info("waiting for Patroni to renew its leader key, so that etcd stops between two renewals")
	limited, cancel := context.WithTimeout(ctx, renewalWait(leases))
	defer cancel()
	err = sleep.Until(limited, leasePoll, func() bool {
		pc.readLeases(limited, s.Cluster.ID, leases)
		return !slices.ContainsFunc(leases, func(l *leaderLease) bool { return l.mayBeDue(time.Now()) })
	})
	if errors.Is(err, context.DeadlineExceeded) {
		logrole.Activity.In(pc.Log).Info("saw no renewal, or found no time between Patroni's renewals: continuing anyway")
	}
	if err != nil {
		return next, false
	}

	return nextRenewal(leases)
}

func (pc Checker) readLeases(ctx context.Context, etcd joiner.ID, leases []*leaderLease) {
	for _, l := range leases {
		if left, err := pc.API.TimeToLive(ctx, etcd, l.key); err == nil {
			l.update(left, time.Now())
		}
	}
}
