package leave

import (
	"context"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/joiner"
)

// Adjust changes the settings of a member to those of a host that powers off.
func Adjust(s *settings.Settings) {
	s.Policy.Standby = false // --standby would wait without a time limit
	s.Policy.PowersOff = true
}

// removeOwnMember removes this host's member from the cluster if possible, and records the departure next to the data.
// It returns the last observation that this host made as a member.
func removeOwnMember(ctx context.Context, h *host.Host) (joiner.Plan, joiner.Observation, error) {
	d := &departingHost{dataDir: h.Settings().Policy.DataDir, log: h.Log()}
	plan, o, err := h.Run(ctx, func(ctx context.Context, p joiner.Policy, w joiner.World) (joiner.Plan, error) {
		d.World = w
		return joiner.RunPowerOff(ctx, p, &leaveTimeout{World: d, limit: joiner.PowerOffTime + time.Duration(p.DeadAfter), since: time.Now()})
	})

	if plan.Reason == joiner.LeaveDone { // the answer to the removal may have been lost
		d.recordDeparture()
	}

	if d.recorded != nil {
		o = d.recorded.Observation
	}

	return plan, o, err
}

// departingHost is a host that records its departure as soon as the removal is confirmed, because the power
// may be cut at any moment.
type departingHost struct {
	joiner.World
	dataDir    string
	log        *logrus.Logger
	unrecorded *joiner.Decision // the last decision to remove this host's member; nil once it is recorded
	recorded   *joiner.Decision
}

func (d *departingHost) Decided(decision joiner.Decision) {
	if decision.Plan.Reason == joiner.LeaveMember {
		d.unrecorded = &decision
	}
	d.World.Decided(decision)
}

func (d *departingHost) Do(ctx context.Context, plan joiner.Plan) error {
	err := d.World.Do(ctx, plan)
	if err == nil && plan.Reason == joiner.LeaveMember {
		d.recordDeparture()
	}
	return err
}

func (d *departingHost) recordDeparture() {
	if d.unrecorded == nil {
		return
	}
	c, _ := d.unrecorded.Cluster()
	if err := datadir.RecordDeparture(d.dataDir, c, d.unrecorded.Plan.Member.ID, time.Now()); err != nil {
		d.log.Warnf("this host has left, but its next start will not know that: %v", err)
	}
	d.recorded = d.unrecorded
	d.unrecorded = nil
}

// leaveTimeout limits how long a host waits to leave while it powers off. Hosts that power off together leave one at a
// time, and a host that gave up while in that queue would stay behind as a dead voter. So the timeout restarts
// whenever a member is removed.
type leaveTimeout struct {
	joiner.World
	limit   time.Duration
	since   time.Time
	members []joiner.Member // in the last observation that had a quorum
}

func (t *leaveTimeout) Decided(decision joiner.Decision) {
	if c, found := decision.Cluster(); found {
		if lostMember(t.members, c.Members) {
			t.since = time.Now()
		}
		t.members = c.Members
	}
	t.World.Decided(decision)
}

func (t *leaveTimeout) Wait(ctx context.Context, d time.Duration) bool {
	return time.Since(t.since) < t.limit && t.World.Wait(ctx, d)
}

func lostMember(before, now []joiner.Member) bool {
	return slices.ContainsFunc(before, func(old joiner.Member) bool {
		return !slices.ContainsFunc(now, func(m joiner.Member) bool { return m.ID == old.ID })
	})
}
