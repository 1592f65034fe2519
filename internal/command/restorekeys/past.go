package restorekeys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// Snapshots are where the keys come from if etcd no longer has them.
type Snapshots struct {
	snapshots.Place
	finder snapshots.Finder
	store  *backup.Catalog // nil if the place is a single snapshot
}

// OpenSnapshots fails if a bucket cannot be used with this machine's settings.
func OpenSnapshots(f snapshots.Finder, at snapshots.Place) (Snapshots, error) {
	s := Snapshots{Place: at, finder: f}
	store, err := f.Catalog(at)
	if at.HasSeveral() {
		s.store = &store
	}
	return s, err
}

// lacksIdentity reports whether this host encrypts its snapshots, and no private key was given.
func (s Snapshots) lacksIdentity() bool {
	return s.finder.Config.Encrypts() && len(s.finder.IdentityFiles) == 0
}

// past is the state to which the keys return.
type past struct {
	difference
	state format.State
	file  string   // "" if the keys are from etcd
	args  []string // which select the same state again, at any later time
}

// readPast prefers etcd's own history, which needs no private key, and has the revisions since the last snapshot.
func (r *Restore) readPast(ctx context.Context, q snapcatalog.Query, compare differ) (past, error) {
	own, _, err := r.Etcd.Timeline(ctx, 0)
	if err != nil {
		return past{}, errReading(err)
	}

	if isOwnRevision := q.At.Revision != 0 && q.Timeline == "" && (!r.Snapshots.IsTyped || r.Undo != 0); isOwnRevision {
		if p, err := r.readHistory(ctx, q.At.Revision, compare); !errors.Is(err, rpctypes.ErrCompacted) {
			return p, err
		}
		logrole.Activity.In(r.Log).Infof("etcd has compacted revision %d, so it is read from a snapshot", q.At.Revision)
	}

	if r.Snapshots.store == nil || q.Timeline != "" {
		return r.readSnapshot(ctx, q, own, compare)
	}

	listing, err := r.Snapshots.store.ListReadable(ctx)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the choice reports that, and names the hosts that have snapshots
		return past{}, err
	}

	entries := listing.ForRules().Entries
	q.Own = withLostAncestors(own, entries)
	q.OwnIsRunning = true
	lineage, _ := snapcatalog.LineageOf(listing.ForRules(), q)
	_, saved, _ := lineage.Find(q.At)
	at, found := lineage[0].At(q.At.Time)
	if isClosest := found && at.Revision >= saved.Revision; isClosest && own.ID != "" {
		if r.Etcd.Has(ctx, at.Revision) {
			p, err := r.readHistory(ctx, at.Revision, compare)
			p.state.Time = at.Time
			choice := backup.Choice{At: at,
				Timeline: own}
			logrole.Detail.In(r.Log).Info(choice.DescribeMoment(q.At))
			return p, err
		}
	}

	return r.readSnapshot(ctx, q, own, compare)
}

// withLostAncestors lets a timeline without a parent fall back on the other timelines of its cluster ID, the newest first. A
// client that deletes all keys also deletes the one that links the cluster to its snapshots.
func withLostAncestors(own snapcatalog.Timeline, entries []snapcatalog.Entry) snapcatalog.Timeline {
	if own.Parent != "" {
		return own
	}
	for _, e := range slices.SortedFunc(slices.Values(entries), func(a, b snapcatalog.Entry) int { return b.Time.Compare(a.Time) }) {
		p := snapcatalog.Position{Timeline: e.Timeline.ID, Cluster: e.Timeline.Cluster, Replaced: true}
		isOther := p.Timeline != "" && p.Timeline != own.ID && p.Cluster == own.Cluster
		if isOther && !slices.Contains(own.Earlier, p) {
			own.Earlier = append(slices.Clip(own.Earlier), p)
		}
	}
	return own
}

func (r *Restore) readHistory(ctx context.Context, revision int64, compare differ) (past, error) {
	found, err := compare(ctx, func(spans keyhistory.Spans, do func(string, *mvccpb.KeyValue)) error {
		_, _, err := r.readKeys(ctx, revision, spans, func(kv *mvccpb.KeyValue) bool {
			do(string(kv.Key), kv)
			return false
		})
		return err
	})
	if errors.Is(err, rpctypes.ErrFutureRev) {
		err = r.Etcd.ErrNotReached(revision)
	}
	return past{difference: found, state: format.State{Revision: revision}, args: []string{fmt.Sprint("--at=", revision)}}, err
}

func (r *Restore) readSnapshot(ctx context.Context, q snapcatalog.Query, own snapcatalog.Timeline, compare differ) (past, error) {
	source, err := r.Snapshots.finder.Find(ctx, r.Snapshots.Place, q)
	if isMissing := errors.Is(err, backup.ErrNotCovered) || errors.Is(err, backup.ErrNoSnapshot); isMissing && r.Undo == 0 {
		r.Log.Info("a revision that etcd has not compacted yet needs no snapshot: pass --at=REVISION, and no file, directory or URL")
	}

	if err != nil {
		return past{}, err
	}

	var p past
	err = source.Read(ctx, func(db *io.SectionReader, found snapfile.Snapshot) (err error) {
		p = past{file: found.File, state: found.State}
		if p.difference, err = compare(ctx, r.scanOf(db, found)); err != nil {
			return err
		}

		timeline := backup.TimelineIn(db, db.Size(), *cmp.Or(found.Cluster, new(joiner.ID)))
		if warning := originWarning(r.Etcd.Cluster, own, timeline, found.MemberIDs()); warning != "" {
			r.Log.Warn(warning)
		}

		if q.At.IsLatest() && found.Time != nil {
			r.Log.Infof("using the snapshot of %s: for an earlier state, add --at", found.Time.Local().Format(format.ZonedTime))
		}

		p.args = []string{fmt.Sprint("--at=", p.state.Revision), r.Snapshots.Text}
		if needsTimeline := r.Snapshots.store != nil && timeline.ID != "" && timeline.ID != own.ID; needsTimeline {
			p.args = slices.Insert(p.args, 1, "--timeline="+string(timeline.ID))
		}

		return nil
	})
	if err != nil {
		return past{}, err
	}

	return p, nil
}

func (r *Restore) scanOf(db *io.SectionReader, found snapfile.Snapshot) scan {
	return func(spans keyhistory.Spans, do func(string, *mvccpb.KeyValue)) error {
		defer r.showReading(db.Size())()

		err := keyspace.EachChange(db, db.Size(), 0, found.Revision, func(c keyspace.Change) (err error) {
			key := string(c.Key)
			if !spans.Contain(key) {
				return nil
			}

			var kv *mvccpb.KeyValue
			if !c.Deleted {
				kv, err = c.Decode()
			}
			do(key, kv)
			return err
		})
		if err != nil {
			return exit.Refused(fmt.Errorf("%s: %w", found.File, err))
		}
		return nil
	}
}

// originWarning returns "" if a snapshot with this timeline and these members is from the past of the cluster.
func originWarning(c joiner.Cluster, own, snapshot snapcatalog.Timeline, members []joiner.ID) string {
	isSame := func(p snapcatalog.Position) bool {
		return p.Cluster == snapshot.Cluster && (snapshot.ID == "" || p.Timeline == snapshot.ID)
	}

	sharesMember := slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return slices.Contains(members, m.ID) })
	switch {
	case isSame(snapcatalog.Position{Timeline: own.ID, Cluster: c.ID}), slices.ContainsFunc(own.Earlier, isSame), snapshot.Cluster == 0 && sharesMember:
		return ""
	case snapshot.Cluster == 0:
		return fmt.Sprintf("the snapshot seems to be from another cluster, because it has no member of cluster %s", c.ID)
	case snapshot.Cluster == c.ID:
		return fmt.Sprintf("the snapshot is from another timeline, %s: either it is from another cluster at the same addresses, or the key %s was deleted",
			snapshot.ID, snapcatalog.TimelineKey)
	}

	return fmt.Sprintf("the snapshot is from another cluster, %s, and its keys would be written to cluster %s", snapshot.Cluster, c.ID)
}
