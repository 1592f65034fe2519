package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/upgrade"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// publishReadiness publishes whether this member's data is ready for the next minor version, so that the hosts of an
// auto-scaling group can upgrade the cluster when they boot from a newer image. The write is routine, and is not
// reported as an action.
func publishReadiness(ctx context.Context, r *Run) error {
	o, err := r.observation()
	if err != nil || r.DryRun || !o.Disk.Running { // other tasks report the error
		return nil
	}
	s, _ := joiner.StatusOf(r.Host.Settings.Policy, o)
	readiness := upgrade.Readiness{Host: r.Host, Status: s}
	if !readiness.IsDue(ctx) {
		return nil
	}
	forced, err := readiness.Publish(ctx)
	if err != nil {
		return exit.NotNow(err)
	}
	if forced {
		r.RecordAction("make etcd save a raft snapshot, so that hosts with etcd %s can join", s.Cluster.Version.Next())
	}
	return nil
}
