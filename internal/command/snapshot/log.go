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

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// firstChange is the revision of a cluster's first write.
const firstChange = 2

// Log prints the changes to the keys that begin with a prefix, the oldest first. It keeps none of them in memory.
type Log struct {
	Prefix       []byte
	Since, Until catalog.Moment
	JSON         bool
	Out          io.Writer
	Logger       *logrus.Logger
	Options      snapfile.Source // see WithOptionsOf

	next, last int64 // the revisions that remain to be read
	printer    logPrinter
}

// OfFile reads a snapshot of which no times are known.
func (l *Log) OfFile(ctx context.Context, source snapfile.Source) error {
	if !l.Since.Time.IsZero() || !l.Until.Time.IsZero() {
		return backup.ErrNoTimes
	}
	return l.ofOne(ctx, source, catalog.Times{})
}

// OfNamed reads one snapshot of a catalog.
func (l *Log) OfNamed(ctx context.Context, snapshots backup.Catalog, name string, q catalog.Query) error {
	choice, err := snapshots.Choose(ctx, name, q)
	if err != nil {
		return err
	}
	for _, warning := range choice.Warnings {
		l.Logger.Warn(warning)
	}
	if choice.Time.IsZero() {
		return l.OfFile(ctx, choice.Source())
	}
	return l.ofOne(ctx, choice.Source(), choice.Lineage().Times())
}

func (l *Log) ofOne(ctx context.Context, source snapfile.Source, times catalog.Times) error {
	l.begin(times)
	if err := l.read(ctx, source, l.last); err != nil {
		return err
	}
	return l.end()
}

// OfCatalog reads as many snapshots as are needed, one at a time.
func (l *Log) OfCatalog(ctx context.Context, snapshots backup.Catalog, q catalog.Query) error {
	lineage, listing, err := snapshots.Lineage(ctx, q)
	if err != nil {
		return err
	}
	if _, _, found := lineage.Next(1); !found {
		return exit.Refused(fmt.Errorf("%w of this cluster: to read those of another, add --timeline=ID, as shown by snapshot list", backup.ErrNoSnapshot))
	}
	l.begin(lineage.Times())
	var timeline catalog.TimelineID
	for l.next <= l.last {
		e, until, found := lineage.Next(l.next)
		if !found {
			break
		}
		if hasForked := timeline != "" && timeline != e.Timeline.ID; hasForked && e.Timeline.Base.Revision != 0 {
			l.Logger.Infof("the cluster was restored from revision %d at this point, which has undone any later change above", e.Timeline.Base.Revision)
		}
		timeline = e.Timeline.ID
		stored := listing.SnapshotOf(e)
		source := stored.Source()
		source.SHA256, source.Revision = stored.SHA256, max(e.Revision, e.Oldest) // it must have what its name says, or this loop would not end
		err := l.read(ctx, source, min(until, l.last))
		if err == nil {
			continue
		}
		if snapshots, err = snapshots.SkipDamaged(stored, err, l.Logger); err != nil {
			return err
		}
		if lineage, listing, err = snapshots.Lineage(ctx, q); err != nil {
			return err
		}
	}
	return l.end()
}

func (l *Log) begin(times catalog.Times) {
	l.next, l.last = max(times.First(l.Since), firstChange), cmp.Or(times.Last(l.Until), math.MaxInt64)
	l.printer = logPrinter{w: bufio.NewWriter(l.Out), json: l.JSON, times: times}
	l.printer.begin()
}

// read prints the remaining changes of a snapshot, up to a revision.
func (l *Log) read(ctx context.Context, source snapfile.Source, until int64) error {
	return source.WithOptionsOf(l.Options).Read(ctx, func(db *io.SectionReader, found snapfile.Snapshot) error {
		until = min(until, found.Revision)
		l.skipTo(min(keyspace.Oldest(db, db.Size()), until))
		stopMeter := sync.OnceFunc(l.Options.Meter.Start(progress.Task{What: "reading the changes", Size: db.Size()}))
		err := keyspace.EachChange(db, db.Size(), until, func(c keyspace.Change) error {
			if c.Revision >= l.next && bytes.HasPrefix(c.Key, l.Prefix) {
				stopMeter() // it would overwrite the output
				l.printer.change(c)
			}
			return nil
		})
		stopMeter()
		if err != nil {
			return exit.Refused(fmt.Errorf("read %s: %w", found.File, err))
		}
		l.next = max(l.next, until+1)
		return exit.Printing("the changes", l.printer.w.Flush())
	})
}

// skipTo reports the remaining revisions up to a compaction as a gap.
func (l *Log) skipTo(compacted int64) {
	if compacted >= l.next {
		l.printer.gap(Gap{From: l.next, To: compacted})
		l.next = compacted + 1
	}
}

func (l *Log) end() error {
	if err := l.printer.end(); err != nil {
		return exit.Printing("the changes", err)
	}
	if l.printer.changes == 0 {
		l.Logger.Infof("found no change to a key that begins with %q", l.Prefix)
	}
	if l.next <= l.last {
		l.Logger.Infof("changes from revision %d on, if there are any, need a newer snapshot: to take one, run on a member's host: elastic-etcd snapshot save", l.next)
	}
	return nil
}

const timeLayout = "2006-01-02 15:04:05 MST"

// Change is an element of "changes" in the output of -o json.
type Change struct {
	Revision  int64      `json:"revision"`
	Type      string     `json:"type"` // put or delete
	Key       *string    `json:"key,omitempty"`
	KeyBase64 []byte     `json:"key_base64,omitempty"`
	After     *time.Time `json:"after"`
	Before    *time.Time `json:"before"`
}

// Gap is an element of "gaps": revisions whose changes no snapshot has.
type Gap struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// logPrinter writes the output of a Log as text or JSON.
type logPrinter struct {
	w     *bufio.Writer
	json  bool
	times catalog.Times

	changes int
	gaps    []Gap
}

func (p *logPrinter) begin() {
	if p.json {
		p.w.WriteString(`{"changes": [`)
	}
}

func (p *logPrinter) change(c keyspace.Change) {
	after, before := p.times.Bounds(c.Revision)
	kind, undo := "put", ""
	if c.Deleted {
		kind, undo = "delete", fmt.Sprintf("  (undo with --at=%d)", c.Revision-1)
	}
	if p.json {
		key, binary := textOrBinary(c.Key)
		writeElement(p.w, p.changes, Change{c.Revision, kind, key, binary, format.OrNull(after), format.OrNull(before)})
	} else {
		fmt.Fprintf(p.w, "%-8d %s %-6s  %s%s\n", c.Revision, period(after, before), kind, escaped(c.Key), undo)
	}
	p.changes++
}

func (p *logPrinter) gap(g Gap) {
	p.gaps = append(p.gaps, g)
	if !p.json {
		after, _ := p.times.Bounds(g.From)
		_, before := p.times.Bounds(g.To)
		fmt.Fprintf(p.w, "%-8s %s revisions %d to %d were compacted, or skipped by a restore\n", "gap", period(after, before), g.From, g.To)
	}
}

func (p *logPrinter) end() error {
	if p.json {
		p.w.WriteString(`], "gaps": [`)
		for i, g := range p.gaps {
			writeElement(p.w, i, g)
		}
		p.w.WriteString("]}\n")
	}
	return p.w.Flush()
}

// period returns the column of times, with its margins, or "" if no time is known.
func period(after, before time.Time) string {
	after, before = after.Local(), before.Local()
	switch {
	case before.IsZero():
		return ""
	case after.IsZero():
		return fmt.Sprintf(" %-11s %s ", "before", before.Format(timeLayout))
	case after.Format(time.DateOnly) == before.Format(time.DateOnly):
		return fmt.Sprintf(" %s to %s ", after.Format(time.DateTime), before.Format("15:04:05 MST"))
	}
	return fmt.Sprintf(" %s to %s ", after.Format(time.DateTime), before.Format(timeLayout))
}
