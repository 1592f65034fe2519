package backup

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// KeyCopy is this host's copy of the keys of elastic-etcd that no host would write again after "etcdctl del --prefix": the
// timeline, the markers of recoveries and restores, and the size. A missing timeline is the sign of such an accident, so an
// operator can still delete any of the others on purpose.
type KeyCopy struct {
	Dir     string // for the file, or "" to rely on etcd's own history, which a compaction ends
	DataDir string
}

// copiedKeys is a stored format.
type copiedKeys struct {
	// DataCreated binds the copy to its data, because a new cluster at the same addresses gets the same IDs.
	DataCreated time.Time `json:"data_created"`
	Values      keyValues `json:"keys"`
}

type keyValues map[string]string

// copiedPrefixes match the keys of a KeyCopy. Sync needs the timeline to be the first.
var copiedPrefixes = append([]string{snapcatalog.TimelineKey}, records.CopiedWithTimeline()...)

func isCopied(key []byte) bool {
	return slices.ContainsFunc(copiedPrefixes, func(prefix string) bool { return bytes.HasPrefix(key, []byte(prefix)) })
}

func (v keyValues) timeline(cluster joiner.ID) snapcatalog.Timeline {
	return TimelineOf([]byte(v[snapcatalog.TimelineKey]), []byte(v[joiner.RecoveryMarkerKey]), cluster)
}

// Sync writes the keys again if they were deleted, and otherwise updates the copy. It returns the timeline, which has no ID
// if one has yet to be started. It does so even if the cluster rejects the writes, as with the alarm NOSPACE.
func (k KeyCopy) Sync(ctx context.Context, store etcdapi.Store, cluster joiner.ID) (_ snapcatalog.Timeline, err error) {
	current := keyValues{}
	var timelineKey etcdapi.Key
	for _, prefix := range slices.Backward(copiedPrefixes) { // the timeline last, so that a deletion in between is noticed
		keys, err := store.List(ctx, prefix)
		if err != nil {
			return snapcatalog.Timeline{}, err
		}
		for _, key := range keys {
			current[key.Name] = string(key.Value)
			if key.Name == snapcatalog.TimelineKey {
				timelineKey = key
			}
		}
	}

	former := k.read(cluster, timelineKey.Revision == 0)
	timeline, wasDeleted := current.timeline(cluster).AfterDeletionOf(former.timeline(cluster), timelineKey.Revision)
	if !wasDeleted {
		k.save(current)
		return timeline, nil
	}

	for name, value := range former {
		if _, exists := current[name]; exists || name == snapcatalog.TimelineKey {
			continue
		}
		if _, err := store.PutIf(ctx, etcdapi.Key{Name: name, Value: []byte(value)}); err != nil {
			return timeline, err
		}
	}

	_, err = store.PutIf(ctx, etcdapi.Key{Name: snapcatalog.TimelineKey, Value: timeline.Value(), Revision: timelineKey.Revision})
	return timeline, err
}

// EnsureTimeline is like Sync, but starts a timeline if the cluster has never had one. It fails only if there is none.
func (k KeyCopy) EnsureTimeline(ctx context.Context, store etcdapi.Store, cluster joiner.ID) (snapcatalog.Timeline, error) {
	t, err := k.Sync(ctx, store, cluster)
	if t.ID != "" {
		return t, nil
	}
	if err != nil {
		return t, err
	}
	if _, err := EnsureTimeline(ctx, store, cluster, ""); err != nil {
		return t, err
	}
	return k.Sync(ctx, store, cluster)
}

// IfDeleted returns the timeline that Sync will write again, if t, from ReadTimeline, shows that it was deleted. Otherwise it
// returns t. It reads only the file, and writes nothing.
func (k KeyCopy) IfDeleted(t snapcatalog.Timeline, cluster joiner.ID) snapcatalog.Timeline {
	if t.ID == "" {
		t, _ = t.AfterDeletionOf(k.read(cluster, false).timeline(cluster), 0)
	}
	return t
}

// read prefers etcd's own history after a deletion, because the file may be a minute old.
func (k KeyCopy) read(cluster joiner.ID, isDeleted bool) keyValues {
	var former keyValues
	if isDeleted {
		_ = Member{DataDir: k.DataDir}.withDatabase(func(db *os.File, size int64) error {
			_, former = copiedKeysIn(db, size)
			return nil
		})
	}

	if former.timeline(cluster).ID != "" || k.Dir == "" {
		return former
	}

	stored, err := atomicfile.ReadJSON[copiedKeys](k.file())
	if err != nil || !stored.DataCreated.Equal(DataCreated(k.DataDir)) {
		return nil
	}

	return stored.Values
}

// save ignores a failure, because some commands may not write there, and maintain tries again every minute.
func (k KeyCopy) save(values keyValues) {
	if created := DataCreated(k.DataDir); k.Dir != "" && !created.IsZero() {
		_ = atomicfile.WriteJSON(k.file(), copiedKeys{DataCreated: created, Values: values}, 0o600)
	}
}

func (k KeyCopy) file() string {
	return filepath.Join(k.Dir, snapfile.Sum([]byte(k.DataDir))[:16]+".json")
}

// DataCreated returns when etcd created its data in a data directory, or its last start if the file system records no birth.
func DataCreated(dataDir string) time.Time {
	return cmp.Or(fileTimes(filepath.Join(dataDir, "member")))
}

// copiedKeysIn reads the keys of a KeyCopy from a database. If the timeline was deleted, and etcd has not compacted that
// revision, former has the keys from just before. Otherwise it equals current. Both are empty if the database is damaged.
func copiedKeysIn(db io.ReaderAt, size int64) (current, former keyValues) {
	current = keyValues{}
	var before keyValues
	var revision int64
	err := keyspace.EachChange(db, size, 0, 0, func(c keyspace.Change) error {
		if !isCopied(c.Key) {
			return nil
		}

		if c.Revision != revision && current[snapcatalog.TimelineKey] != "" {
			before = maps.Clone(current)
		}

		revision = c.Revision
		if c.Deleted {
			delete(current, string(c.Key))
			return nil
		}

		kv, err := c.Decode()
		current[string(c.Key)] = string(kv.GetValue())
		return err
	})

	switch {
	case err != nil:
		return nil, nil
	case current[snapcatalog.TimelineKey] == "" && before != nil:
		return current, before
	}

	return current, current
}
