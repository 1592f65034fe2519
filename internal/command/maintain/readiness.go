package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/upgrade"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// publishReadiness lets the hosts of a new image upgrade the cluster of a group. Like the note, the
// statement itself is not reported.
func publishReadiness(ctx context.Context, r *Run) error {
	o, err := r.look()
	if err != nil || r.DryRun || !o.Disk.Running { // other chores report the error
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
		r.Did("make etcd save a raft snapshot, so that hosts with etcd %s can join", s.Cluster.Version.Next())
	}
	return nil
}
