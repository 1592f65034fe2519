package restore

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
)

// storeTimeout limits how long a restore waits for a store that it does not need.
const storeTimeout = 30 * time.Second

// fork is the timeline of a restored cluster, and the stores that have snapshots of its ancestors.
type fork struct {
	timeline snapcatalog.Timeline
	stores   []backup.Store
}

// newFork starts the timeline of the restored cluster. It remembers the snapshots that the operator has passed over.
func (op Opened) newFork(ctx context.Context, s settings.Settings, facts snapcatalog.Restore, log *logrus.Logger) (f fork) {
	facts.ID = backup.NewTimelineID()
	facts.Now = time.Now()
	facts.Snapshot = snapcatalog.Data{Timeline: snapcatalog.Timeline{Cluster: s.Policy.Restore.Cluster}, Revision: op.Snapshot.Revision}
	if info, err := op.File.Stat(); err == nil {
		facts.Snapshot.Timeline = backup.TimelineIn(op.File, info.Size(), s.Policy.Restore.Cluster)
	}

	if op.Snapshot.IsRewound() {
		parent := op.whole.timeline
		parent.Recovery = facts.Snapshot.Timeline.Recovery // it must match the marker that remains in the data
		facts.Snapshot.Timeline = parent
	}

	keys, _ := s.ManifestKeys(op.FormerSecretFile) // without keys, no snapshot in a bucket is known
	for _, store := range op.stores(s) {
		ctx, cancel := context.WithTimeout(ctx, storeTimeout)
		listing, err := backup.CatalogOf(store, keys).ListReadable(ctx)
		cancel()
		isAbsentDirectory := !store.NeedsSignature() && errors.Is(err, fs.ErrNotExist)
		if err != nil && !isAbsentDirectory {
			warnNotRecorded(log, store, err)
		}
		known := listing.ForRules()
		facts.Known.Entries = append(facts.Known.Entries, known.Entries...)
		facts.Known.Forks = append(facts.Known.Forks, known.Forks...)
		if known.NeedsFork(facts.Snapshot) {
			f.stores = append(f.stores, store)
		}
	}

	f.timeline = facts.Timeline()
	return f
}

// stores returns where the snapshot came from, and where this host keeps its own. The copy of a running cluster leaves
// the stores of the original alone.
func (op Opened) stores(s settings.Settings) (all []backup.Store) {
	if len(s.Policy.Unrelated) > 0 {
		return nil
	}

	source := op.Snapshot.File
	if !bucket.IsURL(source) {
		source = backup.DirectoryOf(source)
	}

	for _, at := range []string{source, s.Backup.BeforeRemoval().Dir, s.Backup.URL()} {
		store, err := backup.OpenStore(at, s.Bucket)
		isSame := func(other backup.Store) bool { return other.Location("") == store.Location("") }
		if at != "" && err == nil && !slices.ContainsFunc(all, isSame) {
			all = append(all, store)
		}
	}

	return all
}

// record keeps a snapshot that was passed over from being chosen before the restored cluster has saved its own.
func (f fork) record(ctx context.Context, keys signed.Keys, log *logrus.Logger) {
	for _, store := range f.stores {
		if err := backup.RecordFork(ctx, store, keys, f.timeline); err != nil {
			warnNotRecorded(log, store, err)
		}
	}
}

func warnNotRecorded(log *logrus.Logger, store backup.Store, err error) {
	log.Warnf("this restore is not recorded in %s, so a later one may take a snapshot from there that you have passed over: %v", store.Location(""), err)
}
