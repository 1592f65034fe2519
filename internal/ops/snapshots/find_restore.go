package snapshots

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// FindToRestore is like Find, for a restore on the host h. The timeline of that host guides the choice at any place,
// because its snapshots may have been copied there. Without a host, h is nil.
func (f Finder) FindToRestore(ctx context.Context, at Place, q snapcatalog.Query, h *host.Host,
) (snapfile.Source, error) {
	restoresOwnCluster := h != nil && len(h.Settings().Policy.Unrelated) == 0 // otherwise it copies another one
	if restoresOwnCluster {
		disk, _ := h.ReadDisk() // the decision reads it again, and reports any error
		q.Own = backup.OwnData(h.Settings().Policy, disk).Timeline
	}

	at, q = f.placeToRestore(ctx, at, q)
	return f.Find(ctx, at, q)
}

// WarnOfLater warns if a restore of a named file would leave out later writes. The finder must be that of at.Around.
func (f Finder) WarnOfLater(ctx context.Context, at Place) {
	snapshots, err := f.Catalog(at)
	if err != nil {
		return
	}
	named, err := snapshots.Choose(ctx, at.Snapshot, snapcatalog.Query{})
	if err != nil {
		return
	}

	var warning advice.Advice
	if url := f.Config.URL(); url != "" && at.IsPath() && at.Around(f.Config).IsOwn { // it has the frequent snapshots
		if uploaded, err := f.Catalog(ParsePlace(url, f.Config)); err == nil {
			limited, cancel := context.WithTimeout(ctx, bucketTimeout)
			defer cancel()
			warning = uploaded.LaterThan(limited, named)
		}
	}
	if warning == nil {
		warning = snapshots.LaterThan(ctx, named)
	}
	if warning != nil {
		logrole.Warnf(f.Log, "%s", warning)
	}
}

// Around returns the directory that a file is in. It returns any other place unchanged.
func (p Place) Around(c backup.Config) Place {
	if p.Kind != File {
		return p
	}
	return ParsePlace(backup.DirectoryOf(p.Text), c)
}

// withRecordedTimeline completes the query of a host that has lost its data. The latest snapshot or restore in its
// directory says which of the bucket's timelines is its own.
func (f Finder) withRecordedTimeline(ctx context.Context, q snapcatalog.Query) snapcatalog.Query {
	if q.Own.Cluster != 0 {
		return q
	}

	latest, err := f.directory().Choose(ctx, "", snapcatalog.Query{})
	if restored, isElsewhere := backup.RestoredElsewhere(err); isElsewhere {
		q.Own = restored
	} else if err == nil {
		q.Own = latest.Entry().Timeline
	}
	return q
}

// placeToRestore returns the argument of restore, unless that is the directory of a host whose bucket has newer data.
// Such a directory has only the daily snapshots, so a restore from it would lose up to a day of writes. It also returns
// the query for that place.
func (f Finder) placeToRestore(ctx context.Context, at Place, q snapcatalog.Query) (Place, snapcatalog.Query) {
	_, hasFrequent := f.Config.Schedule()
	lacksFrequent := hasFrequent && f.Config.URL() != "" && at.IsOwn && at.Kind == Directory
	if !lacksFrequent {
		return at, q
	}

	url := ParsePlace(f.Config.URL(), f.Config)
	inBucket := f.withRecordedTimeline(ctx, q)
	switch isNewer, err := f.bucketIsNewer(ctx, url, q, inBucket); {
	case errors.Is(err, backup.ErrNotCovered):
		f.Log.Warnf("only %s is searched, because this host's bucket lacks that moment: %s",
			at.Text, exit.NotNow(err).Message())
	case err != nil:
		f.Log.Warnf("%s may be a day behind, because the frequent snapshots go to this host's bucket, which cannot be used: %s",
			at.Text, exit.NotNow(err).Message())
	case isNewer:
		f.Log.Infof("using this host's bucket, which has newer data than %s; to restore a file from that directory, pass its path", at.Text)
		return url, inBucket
	}

	return at, q
}

// bucketTimeout lets a restore from a directory continue if the disaster has also hit the bucket.
const bucketTimeout = 30 * time.Second

// bucketIsNewer reports whether a host's bucket comes closer to the moment of a query than its directory does. If
// the choice in the bucket is unclear, any newer snapshot counts, so that the restore refuses and lists the candidates.
func (f Finder) bucketIsNewer(ctx context.Context, url Place, q, inBucket snapcatalog.Query) (bool, error) {
	uploaded, err := f.Catalog(url)
	if err != nil {
		return false, err
	}
	uploaded.Alternative = "" // the operator has named the directory already

	local, localErr := f.directory().Choose(ctx, "", q)
	restored, isRestoredElsewhere := backup.RestoredElsewhere(localErr)
	candidate, isLocalUnclear := backup.NewestCandidate(localErr)
	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	remote, err := uploaded.Choose(ctx, "", inBucket)
	isUnclear := errors.Is(err, backup.ErrUnclear)
	// Choose returns a choice together with an error if an unreadable file may have later data than that choice.
	mayHaveLater := err != nil && remote.Name != ""
	switch {
	case mayHaveLater && (localErr != nil || stateOf(remote).Advances(stateOf(local))):
		return true, nil // the restore stops there, and prints the line for the latest readable data
	case err != nil && !isUnclear:
		return false, err
	case isRestoredElsewhere: // as from a frequent snapshot, before the restored cluster has saved a daily one
		return hasSnapshot(ctx, uploaded, func(e snapcatalog.Entry) bool { return e.Timeline.IsRelated(restored) })
	case isLocalUnclear: // the directory's candidates would lack the writes since their daily snapshots
		return hasSnapshot(ctx, uploaded, func(e snapcatalog.Entry) bool { return e.Advances(candidate) })
	case localErr != nil:
		// The directory is empty, as on a new host, or it lacks that moment or cannot be read.
		return true, nil
	case q.At.Revision != 0: // the directory has exactly that revision
		return false, nil
	case !isUnclear:
		return stateOf(remote).Advances(stateOf(local)), nil
	}

	return hasSnapshot(ctx, uploaded, func(e snapcatalog.Entry) bool { return e.Advances(stateOf(local)) })
}

func hasSnapshot(ctx context.Context, c backup.Catalog, isWanted func(snapcatalog.Entry) bool) (bool, error) {
	listing, err := c.ListReadable(ctx)
	return slices.ContainsFunc(listing.Snapshots, func(s backup.Stored) bool { return isWanted(s.Entry()) }), err
}

// stateOf returns the entry of a choice, with the revision to which it is rewound.
func stateOf(c backup.Choice) snapcatalog.Entry {
	e := c.Entry()
	e.Revision = cmp.Or(c.At.Revision, c.Revision)
	return e
}
