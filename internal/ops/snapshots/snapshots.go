package snapshots

import (
	"context"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

// Save saves a snapshot of this host's cluster, and deletes old ones. If the cluster has no
// quorum, it fails instead of waiting for one.
func Save(ctx context.Context, h *host.Host, to backup.Saver) (saved backup.Saved, o joiner.Observation, err error) {
	s, o, err := host.AwaitQuorumAsRoot(ctx, h.Settings().Policy, h.Observe, "save a snapshot")
	if err != nil {
		return saved, o, err
	}
	h.WarnOfV2(ctx, s.Cluster, o.Disk)
	to.DataDir, to.Keys = h.Settings().Policy.DataDir, h.Store(s.Cluster.ID)

	s = h.WithDivergence(ctx, s)
	switch {
	case len(s.Divergence.Differing) > 0:
		to.Keys = nil // they may come from another member than the snapshot, which has its own timeline
	case s.Data == joiner.OwnMember && s.Cluster.API != "v2":
		_, _ = h.Settings().KeyCopy().Sync(ctx, to.Keys, s.Cluster.ID) // the snapshot matters more than its timeline
	}

	saved, err = to.Save(ctx, h.API().Snapshots, s, h.Log())
	if saved.File != "" {
		recordUse(h.Settings(), to.Dir)
	}
	return saved, o, err
}

// Recorder records the snapshots of this host in the cluster.
type Recorder struct {
	Settings settings.Settings
	Store    func(cluster joiner.ID) etcdapi.Store
	Log      *logrus.Logger
}

// Record records in the cluster that a member's host has saved a snapshot, and whether its upload has failed (see
// backup.Failure and, for a group, backup.Record). A failure to do so is only a warning, because the snapshot matters more.
func (r Recorder) Record(ctx context.Context, o joiner.Observation, triedUpload bool, uploadErr error) {
	s, _ := joiner.StatusOf(r.Settings.Policy, o)
	if s.Data != joiner.OwnMember {
		return
	}

	store := r.Store(s.Cluster.ID)
	now := time.Now().UTC().Truncate(time.Second)
	if uploadErr != nil {
		if err := backup.RecordFailure(ctx, store, s.Self, backup.Failure{Cluster: s.Cluster.ID, Time: now, Reason: uploadErr.Error()}); err != nil {
			r.Log.Warnf("status and doctor will not show that the upload failed: %v", err)
		}
		return
	}

	upload := backup.UploadNone
	if triedUpload {
		upload = backup.UploadDone
		if err := backup.ClearFailures(ctx, store, s, r.Settings.Policy.Group); err != nil {
			r.Log.Warnf("status and doctor may still show an earlier upload that failed: %v", err)
		}
	}

	skippedUpload := !triedUpload && r.Settings.Backup.Uploads() // by --bucket=no, so it says nothing about the cluster's backups
	if skippedUpload {
		return
	}

	if err := backup.UpdateHistory(ctx, store, s.Cluster.ID, r.Settings.Backup, now); err != nil {
		r.Log.Warnf("the cluster has not recorded how it is backed up: %v", err)
	}

	if !r.Settings.Policy.Group {
		return
	}

	record := backup.Record{Cluster: s.Cluster.ID, Saved: now, Secrets: r.Settings.CAs.IDs(), Upload: upload}
	if err := store.Put(ctx, etcdapi.Key{Name: backup.RecordKey, Value: record.Value()}); err != nil {
		r.Log.Warnf("the snapshot is not recorded in the cluster, so doctor may overlook it: %v", err)
	}
}

// FailedUploads returns the members whose host failed to upload its last snapshot. It ignores errors, because this host's
// etcd user may lack the permission.
func FailedUploads(ctx context.Context, store etcdapi.Store, s joiner.Status) map[joiner.ID]backup.Failure {
	if !s.Quorum || s.Cluster.API != "v3" {
		return nil
	}
	failures, _ := backup.ReadFailures(ctx, store, s.Cluster)
	return failures
}

// LastUpload returns whether the last snapshot of a group was uploaded, or "" if that is unknown.
func LastUpload(ctx context.Context, store etcdapi.Store, cluster joiner.ID) (backup.Upload, error) {
	key, err := store.Get(ctx, backup.RecordKey)
	return backup.LastUpload(key.Value, cluster, time.Now()), err
}

// OriginOf returns the backup.Manifest.Origin for a snapshot of a cluster.
func OriginOf(o joiner.Observation, cluster joiner.ID) joiner.ID {
	if o.Discovery.LeadsTo(cluster) {
		return o.Discovery.Origin()
	}
	if own, _ := o.RunningMember(); own.Cluster == cluster {
		return own.Origin
	}
	return 0
}
