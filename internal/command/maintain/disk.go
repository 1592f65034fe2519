package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/joiner"
)

// checkData returns an error if this host's data is a copy of another host's, as on a cloned machine, so that the unit
// shows up in systemctl --failed. Otherwise it records which disks hold the data. The start of etcd normally does that,
// but older versions of elastic-etcd did not.
func checkData(_ context.Context, r *Run) error {
	o, err := r.observation()
	if err != nil {
		return nil
	}
	if copied := joiner.CopiedData(r.Host.Settings.Policy, o); copied != nil {
		r.hasCopiedData = true
		return host.DeniedExit(*copied)
	}
	if o.Disk.Running && !r.DryRun {
		r.Host.RecordMounts()
	}
	return nil
}
