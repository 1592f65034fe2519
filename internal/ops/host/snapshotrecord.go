package host

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

// RecordSnapshot records in the cluster that a snapshot has been saved and uploaded (see backup.Record). It does so
// only on a member that belongs to a group (setup --group). A failure is only a warning, because at worst another
// member saves one more snapshot.
func (h *Host) RecordSnapshot(ctx context.Context) {
	s, _ := joiner.StatusOf(h.Settings.Policy, h.Last)
	if !h.Settings.Policy.Group || s.Data != joiner.OwnMember {
		return
	}
	record := backup.Record{Cluster: s.Cluster.ID, Saved: time.Now().UTC().Truncate(time.Second)}
	if err := h.API.Store(s.Cluster.ID).Put(ctx, etcdapi.Key{Name: backup.RecordKey, Value: record.Value()}); err != nil {
		h.Reporter.Log.Warnf("the snapshot is not recorded in the cluster, so a member will save another: %v", err)
	}
}
