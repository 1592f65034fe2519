package snapshot

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// firstChange is the revision of a cluster's first write.
const firstChange = 2

const progressInterval = 2 * time.Second

// Log prints the changes to the keys that begin with a prefix, the oldest first.
// Without a prefix, the text omits the keys of elastic-etcd itself, whose many changes would hide those of the clients.
type Log struct {
	Prefix       []byte
	Since, Until snapcatalog.Moment
	JSON         bool
	Out          io.Writer
	Logger       *logrus.Logger
	Options      snapfile.Source // see WithOptionsOf
	Connect      Connect         // nil if only snapshots are read
	Screen       screen.Terminal // describes Out
	// SourceArgs are the flags and the argument with which restore finds the same cluster and snapshots.
	SourceArgs []string

	first      int64
	next, last int64                  // the revisions that remain to be read
	spans      keyhistory.Spans       // the prefix, followed by what undo needs
	timeline   snapcatalog.TimelineID // of the last change that was read
	newest     snapcatalog.Entry      // the snapshot that the running cluster must continue
	undo       undoable
	knowsState bool // undo has seen the keys as they were just before next
	omitted    int  // the number of changes to the keys of elastic-etcd that were not printed
	printer    logPrinter
}

// At reads the snapshots at a place.
func (l *Log) At(ctx context.Context, f snapshots.Finder, at snapshots.Place, q snapcatalog.Query) (err error) {
	if l.Options, err = f.ReadOptions(); err != nil {
		return err
	}

	catalog, err := f.Catalog(at)
	switch {
	case err != nil:
		return err
	case at.Kind == snapshots.Stream:
		return l.OfFile(ctx, snapfile.Source{Path: at.Text})
	case at.HasSeveral():
		return l.OfCatalog(ctx, catalog, f.WithOwnTimeline(ctx, at, q))
	}
	return l.OfNamed(ctx, catalog, at.Snapshot, q)
}

// OfFile reads a snapshot of which no times are known.
func (l *Log) OfFile(ctx context.Context, source snapfile.Source) error {
	if !l.Since.Time.IsZero() || !l.Until.Time.IsZero() {
		return backup.ErrNoTimes
	}
	l.begin(snapcatalog.Times{})
	return l.end(l.read(ctx, source, l.last))
}

// OfNamed reads one snapshot of a catalog.
func (l *Log) OfNamed(ctx context.Context, snapshots backup.Catalog, name string, q snapcatalog.Query) error {
	choice, err := snapshots.Choose(ctx, name, q)
	if err != nil {
		return err
	}
	for _, warning := range choice.Warnings {
		l.Logger.Warn(warning)
	}
	return snapshots.WithNextStepInHistory(ctx, choice.Stored, l.ofChoice(ctx, choice))
}

func (l *Log) ofChoice(ctx context.Context, choice backup.Choice) error {
	if choice.Time.IsZero() {
		return l.OfFile(ctx, choice.Source())
	}

	l.begin(choice.Lineage().Times())
	if choice.Changes.After == 0 { // it may have more revisions than its manifest says
		return l.end(l.read(ctx, choice.Source(), l.last))
	}
	return l.end(l.readWithChanges(ctx, choice.Source(), choice.Changes, min(choice.Revision, l.last)))
}

// OfCatalog reads the snapshots, and then the running cluster. One of the two is enough.
func (l *Log) OfCatalog(ctx context.Context, snapshots backup.Catalog, q snapcatalog.Query) error {
	unread := l.readSnapshots(ctx, snapshots, q)
	if isOver := ctx.Err() != nil || l.next > l.last || l.printer.err != nil; isOver || l.Connect == nil {
		return l.end(unread)
	}

	gaps := len(l.printer.gaps)
	err := l.readEtcd(ctx)
	switch {
	case l.printer.err != nil:
	case ctx.Err() != nil:
		return exit.NotNow(context.Cause(ctx))
	case err != nil:
		l.Logger.Warnf("the running etcd was not read from revision %d on: %v", l.next, err)
		return l.end(unread)
	case unread == nil, len(l.printer.gaps) == gaps:
	case isOrdinary(unread):
		l.Logger.Warnf("no snapshot was read for the gap: %v", unread)
	default:
		return cmp.Or(l.printer.flushAll(), unread)
	}

	return l.end(nil)
}

// readSnapshots reads as many as are needed, one at a time.
func (l *Log) readSnapshots(ctx context.Context, snapshots backup.Catalog, q snapcatalog.Query) error {
	lineage, listing, err := snapshots.Lineage(ctx, q)
	l.begin(lineage.Times())
	if err != nil {
		return err
	}

	l.newest, _, _ = lineage.Find(snapcatalog.Moment{})
	if l.newest.Revision == 0 {
		return exit.Refused(fmt.Errorf("%w of this cluster: to read those of another, add --timeline=ID, as shown by snapshot list", backup.ErrNoSnapshot))
	}

	var reported time.Time
	for done := 0; l.next <= l.last; done++ {
		e, until, found := lineage.Next(l.next)
		if !found {
			break
		}
		if done > 0 && time.Since(reported) > progressInterval {
			logrole.Activity.In(l.Logger).Infof("reading snapshot %d of %d", done+1, done+lineage.Count(l.next, l.last))
			reported = time.Now()
		}
		l.enter(e.Timeline)
		stored := listing.SnapshotOf(e)
		source := stored.Source()
		source.SHA256 = stored.SHA256
		source.TrustsDigest = true
		source.Revision = max(e.Revision, e.Oldest) // it must have what its name says, or this loop would not end
		err := l.readWithChanges(ctx, source, stored.Changes, min(until, l.last))
		if err == nil {
			continue
		}
		// Unless the error is final, this returns a catalog without the file that has failed. The loop then tries
		// another.
		if snapshots, err = snapshots.SkipInHistory(stored, lineage, err, l.Logger); err != nil {
			return err
		}
		if lineage, listing, err = snapshots.Lineage(ctx, q); err != nil {
			return err
		}
	}

	if ignored := listing.OfOtherSecret(); ignored != "" && len(l.printer.gaps) > 0 {
		l.Logger.Warn(ignored)
	}
	warnings := listing.Unread()
	if l.next <= l.last {
		warnings = append(warnings, listing.Losses(lineage[0].Timeline.ID)...)
	}
	for _, warning := range warnings {
		l.Logger.Warn(warning)
	}

	if head, _, exists := lineage.Find(snapcatalog.Moment{}); exists && l.next <= l.last {
		if cause := listing.MayHaveLater(listing.ChoiceOf(head), head.Timeline.ID); cause != nil {
			return exit.NotNow(cause)
		}
	}
	return nil
}

// begin sets the range of revisions to read, and starts the output.
func (l *Log) begin(times snapcatalog.Times) {
	l.first = max(times.First(l.Since), firstChange)
	l.next = l.first
	l.last = cmp.Or(times.Last(l.Until), math.MaxInt64)
	// WithEvidence keeps the prefix as the first span, and appends the keys that show whether a key belongs to Patroni.
	l.spans = keyhistory.Spans{{Key: string(l.Prefix), IsPrefix: true}}.WithEvidence()
	l.undo = undoable{skipped: map[string]bool{}, owns: map[string]bool{}}
	l.printer = logPrinter{w: bufio.NewWriter(l.Out), json: l.JSON, times: times, screen: l.Screen}
	l.printer.folded.unfolded = string(l.Prefix)
	l.printer.begin()
}

// enter records the timeline of the changes that follow, and reports whether a restore has started it since the last change.
func (l *Log) enter(t snapcatalog.Timeline) (hasForked bool) {
	hasForked = l.timeline != "" && l.timeline != t.ID && t.Base.Revision != 0
	if hasForked {
		_ = l.printer.flushAll() // it keeps the error
		l.Logger.Infof("the cluster was restored from revision %d at this point, which has undone any later change above", t.Base.Revision)
	}
	l.knowsState = l.knowsState && l.timeline == t.ID
	l.timeline = t.ID
	return hasForked
}

// readWithChanges is like read, and goes on with the segments after the snapshot, which need no rebuild.
func (l *Log) readWithChanges(ctx context.Context, source snapfile.Source, later backup.Changes, until int64) error {
	source.Changes = nil
	if later.After == 0 {
		return l.read(ctx, source, until)
	}

	// Whether a deletion can be undone depends on the key as it was before. If l.undo has not seen that state, or if
	// the next revision is in the snapshot itself, the snapshot is read before its segments.
	after := l.next - 1
	if !l.knowsState || after < later.After {
		after = later.After
		source.Revision = later.After
		if err := l.read(ctx, source, min(until, later.After)); err != nil || until <= later.After {
			return err
		}
	}

	source.Revision, source.Changes = until, later.Between(after, until)
	var reached int64
	err := source.WithOptionsOf(l.Options).EachChange(ctx, after, func(c keyspace.Change) error {
		reached = c.Revision
		return l.addChange(c)
	})

	l.next = max(l.next, reached+1) // a segment is read in whole revisions, and a fallback must not print them again
	return cmp.Or(l.printer.err, err, l.printer.flush())
}

// read prints the remaining changes of a snapshot, up to a revision.
func (l *Log) read(ctx context.Context, source snapfile.Source, until int64) error {
	return source.WithOptionsOf(l.Options).Read(ctx, func(db *io.SectionReader, found snapfile.Snapshot) error {
		until = min(until, found.Revision)
		l.skipTo(min(keyspace.Oldest(db, db.Size()), until), wereCompacted)
		var from int64
		if l.knowsState {
			from = l.next
		}

		stopMeter := sync.OnceFunc(l.Options.Meter.Start(progress.Task{What: "reading the changes", Size: db.Size()}))
		err := keyspace.EachChange(db, db.Size(), from, until, func(c keyspace.Change) error {
			if c.Revision >= l.next && !l.printer.folds() && l.spans.Contain(string(c.Key)) {
				stopMeter() // it would overwrite the output
			}
			return l.addChange(c)
		})

		stopMeter()
		if err != nil {
			return cmp.Or[error](l.printer.err, exit.Refused(fmt.Errorf("read %s: %w", found.File, err)))
		}

		l.next = max(l.next, until+1)
		l.knowsState = true
		return l.printer.flush()
	})
}

func (l *Log) addChange(c keyspace.Change) error {
	if !l.spans.Contain(string(c.Key)) {
		return nil
	}
	kv, err := c.Decode()
	if err != nil {
		return err
	}
	return l.add(c.Revision, kv, c.Deleted)
}

// add passes a change to l.undo, and prints it if it is in the requested prefix and range of revisions.
func (l *Log) add(revision int64, kv *mvccpb.KeyValue, isDeletion bool) error {
	c := loggedChange{revision: revision, key: kv.GetKey(), isDeletion: isDeletion}
	if isDeletion {
		c.canUndo = l.undo.remove(string(c.key))
		c.cause = l.undo.objects.Delete(string(c.key), revision)
	} else {
		c.cause = l.undo.observe(kv)
	}

	omitsOwnKeys := len(l.Prefix) == 0 && !l.JSON
	switch {
	case revision < l.next || !bytes.HasPrefix(c.key, l.Prefix):
	case omitsOwnKeys && bytes.HasPrefix(c.key, []byte(etcdauth.ReservedPrefix)):
		l.omitted++
	default:
		l.printer.change(c)
	}

	return l.printer.err
}

const wereCompacted = "were compacted, or skipped by a restore"

// skipTo reports the remaining revisions up to one as a gap.
func (l *Log) skipTo(revision int64, why string) {
	if revision >= l.next {
		l.printer.gap(Gap{From: l.next, To: revision}, why)
		l.next = revision + 1
		l.knowsState = false
	}
}

// end completes the output, unless the reading has failed.
func (l *Log) end(failure error) error {
	if failure == nil {
		failure = l.printer.end()
	} else if !l.JSON {
		_ = l.printer.flushAll() // the failure matters more
	}
	if failure != nil {
		return failure
	}

	l.summarize()
	l.offerUndo()
	return nil
}

// summarize says what the output lacks.
func (l *Log) summarize() {
	key := fmt.Sprintf("a key that begins with %q", l.Prefix)
	if l.omitted > 0 {
		key = "a client's key"
	}

	switch {
	case l.printer.changes > 0:
	case len(l.printer.gaps) > 0:
		l.Logger.Infof("%s may have changed in a gap, but did not in the revisions that could be read", key)
	default:
		l.Logger.Infof("found no change to %s", key)
	}

	if l.printer.folded.hasFolded {
		l.Logger.Info("to see each change, pass a whole key, or pipe the output")
	}

	if l.omitted > 0 {
		l.Logger.Infof("to see %s to elastic-etcd's own keys, pass the prefix %s", format.Count(l.omitted, "change", "changes"), etcdauth.ReservedPrefix)
	}

	if l.next <= l.last && l.Connect == nil {
		l.Logger.Infof("the snapshots end before revision %d: to read the running etcd too, name no file, directory, URL or timeline", l.next)
	}
}
