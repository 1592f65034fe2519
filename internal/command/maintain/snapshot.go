package maintain

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

const (
	snapshotService = "elastic-etcd-snapshot.service"
	// groupSnapshotAge is how old the last snapshot of an auto-scaling group may get before maintain starts a new one.
	groupSnapshotAge = 24 * time.Hour
	// snapshotRetry is the minimum time between two runs of the service, so that a failing upload is not retried
	// every minute.
	snapshotRetry = 10 * time.Minute
)

// startSnapshot starts the snapshots for which the daily timer would be too late: the first snapshot of a cluster, and
// the snapshots of an auto-scaling group, whose hosts may be destroyed before their timer fires at midnight. A group also
// repeats an upload that failed. Only the leader's host does this, so no lock is needed. The daily timer's service does
// the work, because it has the right sandbox, and enough time for an upload.
func startSnapshot(ctx context.Context, r *Run) error {
	h := r.Host
	if h.Settings.Snapshots.TimerEnabled.IsZero() || r.Unit == nil || r.Unit.Manager == nil {
		return nil
	}
	o, _ := r.observation()
	s, _ := joiner.StatusOf(h.Settings.Policy, o)
	if !leadsV3(s) {
		return nil
	}
	last, err := r.lastSnapshot(ctx, s.Cluster.ID)
	if err != nil {
		return err
	}
	mustRetry := h.Settings.Policy.Group && len(snapshots.FailedUploads(ctx, h.Store(s.Cluster.ID), s)) > 0
	if !mustRetry && !snapshotIsDue(time.Now(), last, h.Settings.Policy.Group) {
		return nil
	}
	service, err := r.Unit.Manager.State(ctx, snapshotService)
	if err != nil || !mayStartSnapshot(time.Now(), service) {
		return err
	}
	if !r.DryRun {
		if err := r.Unit.Manager.Restart(ctx, snapshotService); err != nil { // unlike Start, Restart does not wait for the service
			return err
		}
	}
	reason := "the cluster has no recent snapshot"
	if mustRetry {
		reason = "the upload of a snapshot failed"
	}
	r.RecordAction("start %s, because %s", snapshotService, reason)
	return nil
}

// lastSnapshot returns the time of the cluster's last snapshot, or zero if none is known.
func (r *Run) lastSnapshot(ctx context.Context, cluster joiner.ID) (time.Time, error) {
	if !r.Host.Settings.Policy.Group {
		last, _ := snapshot.Latest(r.Host.Settings.Snapshots.Dir, cluster)
		return last.At, nil
	}
	key, err := r.Host.Store(cluster).Get(ctx, backup.RecordKey)
	if err != nil {
		return time.Time{}, exit.NotNow(err)
	}
	return backup.LastSaved(key.Value, cluster, r.Host.Settings.CAs.IDs()...), nil
}

// snapshotIsDue reports whether to start a snapshot. In a group, a last snapshot far in the future also counts as too
// old, because its time comes from a wrong clock.
func snapshotIsDue(now, last time.Time, group bool) bool {
	tooOld := group && now.Sub(last).Abs() > groupSnapshotAge
	return last.IsZero() || tooOld
}

func mayStartSnapshot(now time.Time, service generator.State) bool {
	stopped := service.Active == "inactive" || service.Active == "failed"
	idle := stopped && !service.Queued
	ranRecently := service.MainStarted != 0 && now.Sub(service.Since).Abs() < snapshotRetry
	return service.Load == "loaded" && idle && !ranRecently
}
