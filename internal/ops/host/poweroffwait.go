package host

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// leaveTimeout limits how long a host waits to leave while it powers off. Hosts that power off together leave one at a
// time, and a host that gave up while in that queue would stay behind as a dead voter. So the timeout restarts
// whenever a member is removed.
type leaveTimeout struct {
	joiner.World
	limit   time.Duration
	since   time.Time
	members []joiner.Member // in the last observation that had a quorum
}

func (p *leaveTimeout) Decided(decision joiner.Decision) {
	if c, found := decision.Cluster(); found {
		if lostMember(p.members, c.Members) {
			p.since = time.Now()
		}
		p.members = c.Members
	}
	p.World.Decided(decision)
}

func (p *leaveTimeout) Wait(ctx context.Context, d time.Duration) bool {
	return time.Since(p.since) < p.limit && p.World.Wait(ctx, d)
}

func lostMember(before, now []joiner.Member) bool {
	return slices.ContainsFunc(before, func(old joiner.Member) bool {
		return !slices.ContainsFunc(now, func(m joiner.Member) bool { return m.ID == old.ID })
	})
}
