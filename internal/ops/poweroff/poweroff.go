// Package poweroff removes the member of a host that is powering off.
package poweroff

import (
	"context"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/joiner"
)

// Leave removes this host's member from the cluster if possible, and records the departure next to the data.
// It does not stop etcd's unit, because systemd is about to stop it anyway, and will not restart it. If the cluster has no
// quorum, it calls saveSnapshot while it waits for one.
func Leave(ctx context.Context, h *host.Host, saveSnapshot func()) (joiner.Plan, error) {
	h.Settings.Policy.Standby = false // --standby would wait without a time limit
	h.Settings.Policy.PowersOff = true
	d := &departingHost{World: h, dataDir: h.Settings.Policy.DataDir, log: h.Reporter.Log}
	plan, err := h.Run(ctx, func(ctx context.Context, p joiner.Policy, _ joiner.World) (joiner.Plan, error) {
		w := &earlySnapshot{World: d, save: saveSnapshot, quorumAt: time.Now()}
		return joiner.RunPowerOff(ctx, p, &leaveTimeout{World: w, limit: joiner.PowerOffTime + time.Duration(p.DeadAfter), since: time.Now()})
	})
	if plan.Reason == joiner.LeaveDone { // the answer to the removal may have been lost
		d.recordDeparture()
	}
	return plan, err
}

// departingHost is a host that records its departure as soon as the removal is confirmed, because the power
// may be cut at any moment.
type departingHost struct {
	joiner.World
	dataDir    string
	log        *logrus.Logger
	unrecorded *joiner.Decision // the last decision to remove this host's member; nil once it is recorded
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
	d.unrecorded = nil
}
