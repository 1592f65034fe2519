package host

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Settle does the follow-up work of a decision: it logs warnings, marks the bootstrap record as used once etcd may
// have run, records the start, registers a member that has joined, and forces the raft entries that such a member needs
// in order to start. A failure here does not change the decision.
func (h *Host) Settle(ctx context.Context, plan joiner.Plan) {
	for _, warning := range joiner.Warnings(h.Settings.Policy, h.Last) {
		h.Reporter.Log.Warn(warning)
	}
	// Do this even if there is no data. Otherwise, if the next etcd failed early, its new database would be mistaken
	// for proof that no etcd has ever run here.
	if r := h.Last.Disk.Record; r != nil && r.Spent {
		if err := datadir.MarkSpent(h.Settings.Policy.DataDir); err != nil {
			h.Reporter.Log.Warnf("%v", err)
		}
	}
	if err := h.Settings.LastStart.Save(h.Last.Disk.State == joiner.DiskData); err != nil {
		h.Reporter.Log.Warnf("this start is not recorded, so a wrong data directory would look like a lost disk: %v", err)
	}
	if err := recordOrigin(h.Settings, h.Last, plan); err != nil {
		h.Reporter.Log.Warnf("setup may not recognize this data on a new system: %v", err)
	}
	h.registerMember(ctx, plan)
	h.forceRaftEntries(ctx, plan)
}

// forceRaftEntries makes an idle cluster append raft entries, without which the etcd of a new member would hang. It
// warns if that fails.
func (h *Host) forceRaftEntries(ctx context.Context, plan joiner.Plan) {
	cluster, needs := h.Last.NeedsEntries(plan)
	if !needs {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := h.API.Stir(ctx, cluster); err != nil {
		h.Reporter.Log.Warnf("if etcd hangs with \"too many requests\", write any key in the cluster: %v", err)
	}
}

// registerMember registers this host's member with the discovery service, and warns if that fails.
func (h *Host) registerMember(ctx context.Context, plan joiner.Plan) {
	if plan.Entry == nil || h.Sources.Founding == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := h.Sources.Founding.Register(ctx, *plan.Entry); err != nil {
		h.Reporter.Log.Warnf("this member is not registered with the token, so later hosts may not find the cluster: %v", err)
	}
}

// AuthDueFile returns the file in which an initial member records that it still has to enable auth.
func AuthDueFile(s settings.Settings) statedir.AuthDue {
	if s.Certs == nil {
		return ""
	}
	return statedir.AuthDueIn(string(s.Certs.Dir))
}

// recordAuthDue records that auth must be enabled in the cluster that this host's etcd is about to bootstrap.
func recordAuthDue(s settings.Settings, c joiner.EtcdConfig) error {
	if err := AuthDueFile(s).Record(c); err != nil {
		return exit.WriteFailed(fmt.Errorf("record that auth still has to be enabled: %w", err))
	}
	return nil
}
