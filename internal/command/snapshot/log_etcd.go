package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// Connect finds the running cluster.
type Connect func(context.Context) (*keyhistory.Etcd, error)

// maxFromEtcd limits the revisions that are read from etcd unless --since names a revision. etcd loads them all at
// once, and delays writes meanwhile.
const maxFromEtcd = 20_000

// readEtcd prints the remaining changes, if the running cluster continues the snapshots.
func (l *Log) readEtcd(ctx context.Context) error {
	etcd, err := l.Connect(ctx)
	if err != nil {
		return err
	}

	// The cluster stores its timeline in a key. Revision 0 reads the current value, and head is the current revision.
	own, head, err := etcd.Timeline(ctx, 0)
	if err != nil {
		return err
	}

	if l.newest.Revision != 0 && !continues(own, l.newest) {
		then, _, _ := etcd.Timeline(ctx, l.newest.Revision) // a client may have deleted the timeline since
		if !continues(then, l.newest) {
			return fmt.Errorf("the snapshots are not known to be from the past of cluster %s", etcd.Cluster.ID)
		}
	}

	l.printer.now = time.Now().Truncate(time.Second).Add(time.Second)
	if hasForked := l.enter(own); hasForked {
		l.next = max(l.first, min(l.next, own.Base.Revision+1)) // --bump-revision=0 uses the revisions again
	}

	until := min(l.last, head)
	if l.next <= until {
		l.skipTo(etcd.Oldest(ctx, l.next-1, until), wereCompacted)
	}

	if l.Since.Revision == 0 {
		l.skipTo(min(head-maxFromEtcd, until), fmt.Sprintf("were not read, to spare etcd: add --since=%d", l.next))
	}

	if l.next > until {
		return nil
	}

	if err := l.learnState(ctx, etcd); err != nil {
		return err
	}

	return etcd.EachChange(ctx, l.spans[0], l.next, until, head, func(e *mvccpb.Event) error {
		l.next = e.Kv.GetModRevision()
		return l.add(l.next, e.Kv, e.Type == mvccpb.DELETE)
	})
}

// continues reports whether a snapshot is from the past of a timeline.
func continues(own snapcatalog.Timeline, e snapcatalog.Entry) bool {
	lineage, _ := snapcatalog.LineageOf(snapcatalog.Listing{Entries: []snapcatalog.Entry{e}}, snapcatalog.Query{Own: own, OwnIsRunning: true})
	_, _, found := lineage.Next(1)
	return found
}

// learnState reads from etcd what l.undo needs besides the changes.
func (l *Log) learnState(ctx context.Context, etcd *keyhistory.Etcd) error {
	_, err := etcd.Each(ctx, 0, l.spans[1:], l.undo.observePatroni)
	if err == nil && !l.knowsState {
		_, err = etcd.Each(ctx, l.next-1, l.spans, func(kv *mvccpb.KeyValue) { l.undo.observe(kv) })
	}
	return err
}

// isOrdinary reports whether snapshots cannot be read although nothing is wrong: there is none yet, or the private key is elsewhere.
func isOrdinary(err error) bool {
	return errors.Is(err, backup.ErrNoSnapshot) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, snapfile.ErrNoIdentity)
}
