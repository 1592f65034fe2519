package maintain

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

const (
	snapshotService = "elastic-etcd-snapshot.service"
	// groupSnapshotAge is the age at which the last snapshot of a group is too old.
	groupSnapshotAge = 24 * time.Hour
	// snapshotRetry lies between two runs of the service, so that an upload that fails is not tried every minute.
	snapshotRetry = 10 * time.Minute
)

// startSnapshot saves the snapshots for which the daily timer would be too late: the first one of a
// cluster, and those of a group whose hosts do not live until midnight. Only the leader's host does, so no
// lock is needed. The work is left to the timer's service, which has the sandbox and the time for an upload.
func startSnapshot(ctx context.Context, r *Run) error {
	h := r.Host
	if h.Settings.Snapshots.TimerEnabled.IsZero() || r.Unit == nil || r.Unit.Manager == nil {
		return nil
	}
	o, _ := r.look()
	s, _ := joiner.StatusOf(h.Settings.Policy, o)
	leads := s.Quorum && s.Data == joiner.OwnMember && s.Cluster.Leader == s.Self
	if !leads || s.Cluster.API == "v2" {
		return nil
	}
	last, err := r.lastSnapshot(ctx, s.Cluster.ID)
	if err != nil || !snapshotIsDue(time.Now(), last, h.Settings.Policy.Group) {
		return err
	}
	service, err := r.Unit.Manager.State(ctx, snapshotService)
	if err != nil || !mayStartSnapshot(time.Now(), service) {
		return err
	}
	if !r.DryRun {
		if err := r.Unit.Manager.Restart(ctx, snapshotService); err != nil { // unlike Start, it does not wait
			return err
		}
	}
	r.Did("start %s, because the cluster has no recent snapshot", snapshotService)
	return nil
}

// lastSnapshot returns zero if none is known.
func (r *Run) lastSnapshot(ctx context.Context, cluster joiner.ID) (time.Time, error) {
	if !r.Host.Settings.Policy.Group {
		last, _ := snapshot.Latest(r.Host.Settings.Snapshots.Dir, cluster)
		return last.At, nil
	}
	key, err := r.Host.API.Store(cluster).Get(ctx, backup.RecordKey)
	if err != nil {
		return time.Time{}, exit.NotNow(err)
	}
	return backup.LastSaved(key.Value, cluster), nil
}

// snapshotIsDue also distrusts a time far in the future, which a wrong clock may have left.
func snapshotIsDue(now, last time.Time, group bool) bool {
	return last.IsZero() || (group && now.Sub(last).Abs() > groupSnapshotAge)
}

func mayStartSnapshot(now time.Time, service generator.State) bool {
	idle := !service.Queued && (service.Active == "inactive" || service.Active == "failed")
	ranRecently := service.MainStarted != 0 && now.Sub(service.Since).Abs() < snapshotRetry
	return service.Load == "loaded" && idle && !ranRecently
}
