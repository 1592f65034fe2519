package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/joiner"
)

// ErrOtherHistory is like ErrWentBack, for a cluster that has reached the saved revision again since.
var ErrOtherHistory = errors.New("a revision of the cluster differs from the one that was saved, so its data was set back")

// NewTimelineID returns a random ID.
func NewTimelineID() snapcatalog.TimelineID {
	var id [8]byte
	rand.Read(id[:])
	return snapcatalog.TimelineID(hex.EncodeToString(id[:]))
}

// TimelineIn reads the timeline from a database of a cluster, whose ID may be unknown, also if a client has just deleted it. If
// the database has none, or only that of the data from which it was copied, the result has no ID.
func TimelineIn(db io.ReaderAt, size int64, cluster joiner.ID) snapcatalog.Timeline {
	current, former := copiedKeysIn(db, size)
	t := former.timeline(cluster)
	t.Recovery = current.timeline(cluster).Recovery // a restore must match the marker that remains in the data
	return t
}

// TimelineOf is like TimelineIn, for the values of the timeline's key and of the recovery marker. Either may be missing.
func TimelineOf(record, marker []byte, cluster joiner.ID) snapcatalog.Timeline {
	stored := snapcatalog.ParseTimeline(record)
	cluster = cmp.Or(cluster, stored.Cluster)
	plan := recoveryPlan(marker)
	if stored.Describes(cluster, plan) {
		return stored
	}
	return stored.Child("", cluster, plan)
}

// recoveryPlan returns what tells one recovery from another, or "" if the data has had none. A recovery keeps the
// cluster ID, so only a change of this value shows that the timeline's key dates from before it.
func recoveryPlan(marker []byte) string {
	if len(marker) == 0 {
		return ""
	}
	return cmp.Or(joiner.ParseRecoveryMarker(marker).Plan, "by-hand")
}

// EnsureTimeline returns the timeline of a running cluster. It starts one if there is none, or if the key was copied
// from other data. It also does so if the current timeline has the ID in the parameter broken, which a caller passes
// after ErrWentBack or ErrOtherHistory.
func EnsureTimeline(ctx context.Context, store etcdapi.Store, cluster joiner.ID, broken snapcatalog.TimelineID) (_ snapcatalog.Timeline, err error) {
	marker, err := store.Get(ctx, joiner.RecoveryMarkerKey)
	if err != nil {
		return snapcatalog.Timeline{}, err
	}

	plan := recoveryPlan(marker.Value)
	for range 2 { // the second read finds the timeline of whichever host was first
		key, err := store.Get(ctx, snapcatalog.TimelineKey)
		if err != nil {
			return snapcatalog.Timeline{}, err
		}
		stored := snapcatalog.ParseTimeline(key.Value)
		if stored.Describes(cluster, plan) && stored.ID != broken {
			return stored, nil
		}
		key.Value = stored.Child(NewTimelineID(), cluster, plan).Value()
		key.Lease = 0
		if _, err := store.PutIf(ctx, key); err != nil {
			return snapcatalog.Timeline{}, err
		}
	}

	return snapcatalog.Timeline{}, fmt.Errorf("another client keeps changing %s", snapcatalog.TimelineKey)
}

// OwnData describes the data that a restore replaces. A restore that failed may have archived it already.
func OwnData(p joiner.Policy, d joiner.Disk) snapcatalog.Data {
	since := time.Now()
	if d.State == joiner.DiskFresh {
		since = since.Add(-24 * time.Hour)
		d = datadir.LastArchive(p.DataDir, p.WALDir, since)
	}
	return DataOf(p.DataDir, d, since)
}

// DataOf describes the data d of this host, which is in the data directory or in its last archive since a time. Of a
// damaged database, only the cluster is known.
func DataOf(dataDir string, d joiner.Disk, since time.Time) (data snapcatalog.Data) {
	if d.ClusterID == 0 {
		return data
	}

	data = snapcatalog.Data{Timeline: snapcatalog.Timeline{Cluster: d.ClusterID}, Revision: datadir.HighestRevision(dataDir, since)}
	_ = datadir.EachDatabase(dataDir, since, func(db io.ReaderAt, size int64) error {
		data.Timeline = TimelineIn(db, size, d.ClusterID)
		return nil
	})

	data.Timeline = WithFormerClusters(data.Timeline, d)
	return data
}

// IsDataNewerThan reports whether etcd has created the data in dataDir after t. It reports false for a copy that has
// kept the times of its original.
func IsDataNewerThan(dataDir string, t time.Time) bool {
	born, changed := fileTimes(filepath.Join(dataDir, "member"))
	return born.After(t) && !changed.Before(born)
}

// WithFormerClusters adds to t the IDs of the clusters that the restore of the data d has left behind, so that their
// snapshots count as related. That is needed if t does not name the start of that restore: before etcd has first run on
// the data, or if that restore has written no timeline.
func WithFormerClusters(t snapcatalog.Timeline, d joiner.Disk) snapcatalog.Timeline {
	if t.Base.Revision != 0 {
		return t
	}

	for _, former := range d.Restore.Former {
		t.Earlier = append(t.Earlier, snapcatalog.Position{Cluster: former})
	}
	return t
}

// forkPrefix is followed by the ID of a timeline. The name must not end in .json, because hosts that have lost their
// token take the newest such object for a manifest.
var forkPrefix = records.Fork.Name

// RecordFork records the timeline of a restore beside the snapshots. Unlike a manifest, the record does not name its
// store, because it applies only to the timelines that it names, wherever it is copied.
func RecordFork(ctx context.Context, s Store, keys signed.Keys, t snapcatalog.Timeline) error {
	return s.Put(ctx, forkPrefix+string(t.ID), signed.Sign(keys, records.Fork.Kind, t.Value()))
}

// readForks ignores the forks that are damaged or forged.
func (c Catalog) readForks(ctx context.Context, s Store, files []File) (forks []snapcatalog.Timeline, err error) {
	for _, f := range files {
		if !strings.HasPrefix(f.Name, forkPrefix) {
			continue
		}
		stored, err := readRecord(ctx, s, f.Name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			if err := c.skipped.add(f.Name, err); err != nil {
				return nil, err
			}
		}
		t, unverified := records.Verify[snapcatalog.Timeline](c.Keys, records.Fork, stored)
		isTrusted := unverified == nil || !s.NeedsSignature()
		if isTrusted && t.ID.IsValid() {
			forks = append(forks, t)
		}
	}

	return forks, nil
}

// ReadTimeline is like EnsureTimeline, but writes nothing. If the timeline has yet to be started, the result has no ID.
func ReadTimeline(ctx context.Context, store etcdapi.Store, cluster joiner.ID) (_ snapcatalog.Timeline, err error) {
	marker, err := store.Get(ctx, joiner.RecoveryMarkerKey)
	if err != nil {
		return snapcatalog.Timeline{}, err
	}
	key, err := store.Get(ctx, snapcatalog.TimelineKey)
	if err != nil {
		return snapcatalog.Timeline{}, err
	}
	return TimelineOf(key.Value, marker.Value, cluster), nil
}
