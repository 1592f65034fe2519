package host

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/joiner"
)

// Settle does the follow-up work of a decision: it logs warnings, marks the founder record as spent
// once etcd has written data, and registers a member that has joined. A failure here does not
// change the decision.
func (h *Host) Settle(ctx context.Context, plan joiner.Plan) {
	for _, warning := range joiner.Warnings(h.Settings.Policy, h.Last) {
		h.Reporter.Log.Warn(warning)
	}
	if r := h.Last.Disk.Record; r != nil && h.Last.Disk.State == joiner.DiskData {
		if err := datadir.MarkSpent(h.Settings.Policy.DataDir); err != nil {
			h.Reporter.Log.Warnf("%v", err)
		}
	}
	h.announce(ctx, plan)
}

// announce registers this host's member with the discovery service, and warns if that fails.
func (h *Host) announce(ctx context.Context, plan joiner.Plan) {
	if plan.Entry == nil || h.Sources.Founding == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := h.Sources.Founding.Register(ctx, *plan.Entry); err != nil {
		h.Reporter.Log.Warnf("this member is not registered with the discovery service, so later hosts may not find the cluster: %v", err)
	}
}
