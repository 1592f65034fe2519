package poweroff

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

// earlySnapshotAfter is long enough for an election, and leaves most of joiner.PowerOffTime for the upload.
const earlySnapshotAfter = 8 * time.Second

// earlySnapshot saves a snapshot once if a host that powers off finds no quorum. The host goes on waiting for one, but
// the cloud may cut the power long before that wait is over.
type earlySnapshot struct {
	joiner.World
	save     func() // nil once it has been called
	quorumAt time.Time
}

func (e *earlySnapshot) Decided(decision joiner.Decision) {
	if _, found := decision.Cluster(); found {
		e.quorumAt = time.Now()
	}
	e.World.Decided(decision)
}

func (e *earlySnapshot) Wait(ctx context.Context, d time.Duration) bool {
	if e.save != nil && time.Since(e.quorumAt) >= earlySnapshotAfter {
		e.save()
		e.save = nil
	}
	return e.World.Wait(ctx, d)
}

func lostMember(before, now []joiner.Member) bool {
	return slices.ContainsFunc(before, func(old joiner.Member) bool {
		return !slices.ContainsFunc(now, func(m joiner.Member) bool { return m.ID == old.ID })
	})
}
