// Package snapshots saves a snapshot of this host's cluster, and records in the cluster what was saved and uploaded.
package snapshots

import (
	"context"
	"slices"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Save saves a snapshot of this host's cluster, and deletes old ones. If the cluster has no
// quorum, it fails instead of waiting for one.
func Save(ctx context.Context, h *host.Host, to backup.Store) (none backup.Snapshot, err error) {
	s, o, err := host.AwaitStatus(ctx, h.Settings.Policy, h.Observe)
	if err != nil {
		return none, exit.Refused(err)
	}
	if denial, denied := joiner.NotRoot(h.Settings.Policy, o, "save a snapshot"); denied {
		return none, host.DeniedExit(denial)
	}
	if err := host.StatusExit(h.Settings.Policy, o, s, func(joiner.Status) error { return nil }); err != nil {
		return none, err
	}
	h.WarnOfV2(ctx, s.Cluster, o.Disk)
	to.DataDir = h.Settings.Policy.DataDir
	return to.Save(ctx, h.API, s, h.Reporter.Log)
}

// SaveLast is like Save, for a host that is powering off. Without a quorum, it saves the data of this
// host's member, because the host's disk may be about to be deleted.
func SaveLast(ctx context.Context, h *host.Host, to backup.Store) (backup.Snapshot, error) {
	saved, err := Save(ctx, h, to)
	disk := h.Last.Disk
	mayLackQuorum := exit.Code(err) == joiner.ExitNotNow && saved.File == ""
	if !mayLackQuorum || disk.State != joiner.DiskData || !disk.Running {
		return saved, err
	}
	h.Reporter.Log.Warnf("saving the data of this host's member, which may lack the latest writes: %v", err)
	to.DataDir = h.Settings.Policy.DataDir
	s, _ := joiner.StatusOf(h.Settings.Policy, h.Last)
	own := ownMember{api: h.Client, id: disk.MemberID, urls: slices.Concat(h.Settings.OwnClientURLs, s.Own().ClientURLs)}
	saved, err = to.Save(ctx, own, joiner.Status{Cluster: joiner.Cluster{ID: disk.ClusterID}}, h.Reporter.Log)
	saved.WithoutQuorum = true
	return saved, err
}

// ownMember sends snapshots of this host's member, with or without a quorum.
type ownMember struct {
	api  *etcdapi.API
	id   joiner.ID
	urls []string
}

func (m ownMember) Snapshot(ctx context.Context, cluster joiner.ID, _ []joiner.ID) (*etcdapi.Stream, error) {
	return m.api.SnapshotWithoutQuorum(ctx, cluster, m.id, m.urls)
}
