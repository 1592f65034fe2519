package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/joiner"
)

// checkData fails on a cloned machine, so that the unit shows up in systemctl --failed. On a member, it records the
// mount points of the data, because that record is missing if an older elastic-etcd has started etcd.
func checkData(_ context.Context, r *Run) error {
	o, err := r.observation()
	if err != nil {
		return nil
	}
	if copied := joiner.CopiedData(r.Host.Settings.Policy, o); copied != nil {
		r.hasCopy = true
		return host.DeniedExit(*copied)
	}
	if o.Disk.Running && !r.DryRun {
		r.Host.RecordMounts()
	}
	return nil
}
