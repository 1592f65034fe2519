package snapshot

import (
	"bufio"
	"bytes"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Change is an element of "changes" in the output of -o json.
type Change struct {
	Revision  int64      `json:"revision"`
	Type      string     `json:"type"` // put or delete
	Key       *string    `json:"key,omitempty"`
	KeyBase64 []byte     `json:"key_base64,omitempty"`
	After     *time.Time `json:"after"`
	Before    *time.Time `json:"before"`
}

// Gap is an element of "gaps": revisions whose changes could not be read.
type Gap struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// logPrinter writes the output of a Log as text or JSON.
type logPrinter struct {
	w     *bufio.Writer
	json  bool
	times snapcatalog.Times
	now   time.Time // when etcd was read

	screen  screen.Terminal
	heading string // the times of the last line
	folded  foldedLines

	offers offers

	changes int
	gaps    []Gap
	deleted deletion // not printed yet
	err     error    // of w, which keeps its first one
}

type loggedChange struct {
	revision            int64
	key                 []byte
	isDeletion, canUndo bool
	cause               *kubernetes.Deletion // of which it is a step, or nil
}

// folds reports whether lines are held back to be summed up. With the details, each change has its line at once.
func (p *logPrinter) folds() bool { return !p.json && !p.screen.HasDetails }

func (p *logPrinter) begin() {
	if p.json {
		p.w.WriteString(`{"changes": [`)
	}
}

func (p *logPrinter) change(c loggedChange) {
	if !c.isDeletion || c.revision != p.deleted.revision {
		p.printDeletion()
	}

	switch {
	case p.json:
		after, before := p.bounds(c.revision, c.revision)
		key, binary := format.TextOrBinary(c.key)
		element := Change{c.revision, "put", key, binary, format.OrNull(after), format.OrNull(before)}
		if c.isDeletion {
			element.Type = "delete"
		}
		p.err = printingQuietly("the changes", writeElement(p.w, p.changes, element))
	case c.isDeletion:
		p.deleted.add(c)
		p.folded.endWrites(string(c.key))
	case p.folds():
		p.folded.addPut(c)
	default:
		p.line(c.revision, "put", escaped(c.key))
	}

	p.changes++
	if len(p.folded.lines) > maxFolded {
		p.drawFolded()
	}
}

func (p *logPrinter) bounds(from, to int64) (after, before time.Time) {
	after, _ = p.times.Bounds(from)
	_, before = p.times.Bounds(to)
	if before.IsZero() {
		before = p.now.UTC()
	}
	return after, before
}

func (p *logPrinter) line(revision int64, kind, text string) {
	if p.folds() {
		p.folded.add(revision, kind, text)
		return
	}
	p.drawLine(revision, kind, text)
}

// drawFolded prints the lines that were held back.
func (p *logPrinter) drawFolded() {
	for _, l := range p.folded.take() {
		p.drawLine(l.revision, l.kind, l.text)
	}
}

func (p *logPrinter) drawLine(revision int64, kind, text string) {
	line := fmt.Sprintf("%-6d  %-6s  %s", revision, kind, text)
	p.draw(describeTimes(p.bounds(revision, revision)), func(page *screen.Page) { page.Verbatim(line) })
}

// draw prints the times only if they have changed, and as a heading, which leaves the width to the keys.
func (p *logPrinter) draw(times string, line screen.DrawFunc) {
	text := p.screen.Render(screen.DrawFunc(func(page *screen.Page) {
		if times != p.heading {
			page.Heading(times)
		}
		page.Indent(func() { line(page) })
	}))
	p.heading = times

	_, err := p.w.WriteString(text)
	p.err = printingQuietly("the changes", err)
}

// maxListed is the number of keys above which a deletion is summed up.
const maxListed = 10

// deletion collects the keys that one revision has deleted.
type deletion struct {
	revision        int64
	listed          []loggedChange
	prefix          []byte // which all keys share
	count, undoable int
	undoableKeys    []digest
}

func (d *deletion) add(c loggedChange) {
	if d.count == 0 {
		*d = deletion{revision: c.revision, prefix: c.key}
	}
	for !bytes.HasPrefix(c.key, d.prefix) {
		_, size := utf8.DecodeLastRune(d.prefix)
		d.prefix = d.prefix[:len(d.prefix)-size]
	}
	d.count++
	d.listed = append(d.listed, c)[:min(d.count, maxListed)]
	if c.canUndo {
		d.undoable++
		d.undoableKeys = append(d.undoableKeys, digestOf(c.key))
	}
}

// cause returns the deletion of a Kubernetes object, with its dependents, of which d is a step. kube-apiserver deletes
// one key in a revision, so it returns nil if d has several. It also does if the object's key cannot be typed.
func (d deletion) cause() *kubernetes.Deletion {
	if d.count != 1 || d.listed[0].cause == nil {
		return nil
	}

	cause := d.listed[0].cause
	if key := cause.Object.Key; typablePrefix(key) != key {
		return nil
	}
	return cause
}

// before returns the revision to which an undo goes back.
func (d deletion) before() int64 {
	if cause := d.cause(); cause != nil {
		return cause.Before
	}
	return d.revision - 1
}

func (p *logPrinter) printDeletion() {
	d := p.deleted
	p.deleted = deletion{}
	p.offers.add(d)

	cause := d.cause()
	var undo string
	switch {
	case d.undoable == 0, cause != nil && cause.MayBeMarked != nil:
	case d.count > maxListed && d.undoable < d.count:
		undo = fmt.Sprintf("  (undo %d of them with --at=%d)", d.undoable, d.before())
	default:
		undo = fmt.Sprintf("  (undo with --at=%d)", d.before())
	}

	if cause != nil && p.folds() {
		p.folded.addDeletion(d.revision, cause, undo)
		return
	}

	if d.count > maxListed {
		p.line(d.revision, "delete", fmt.Sprintf("%d keys that begin with %q%s", d.count, d.prefix, undo))
		return
	}

	for _, c := range d.listed {
		text := escaped(c.key)
		if c.canUndo {
			text += undo
		}
		p.line(d.revision, "delete", text)
	}
}

func (p *logPrinter) gap(g Gap, why string) {
	p.gaps = append(p.gaps, g)
	if p.json {
		return
	}

	p.drawFolded()
	text := fmt.Sprintf("revisions %d to %d %s", g.From, g.To, why)
	times := describeTimes(p.bounds(g.From, g.To))
	p.draw(times, func(page *screen.Page) { page.Labeled(screen.Caution, "gap:", text) })
}

// flush must be called only between two revisions.
func (p *logPrinter) flush() error {
	p.printDeletion()
	p.err = printingQuietly("the changes", p.w.Flush())
	return p.err
}

func (p *logPrinter) end() error {
	if p.json {
		p.w.WriteString(`], "gaps": [`)
		for i, g := range p.gaps {
			_ = writeElement(p.w, i, g)
		}
		p.w.WriteString("]}\n")
	}
	return p.flushAll()
}

// flushAll is like flush, and also ends the folding of the lines so far.
func (p *logPrinter) flushAll() error {
	p.printDeletion()
	p.drawFolded()
	return p.flush()
}

// describeTimes returns the heading of the changes between two checkpoints, either of which may be unknown.
func describeTimes(after, before time.Time) string {
	after, before = after.Local(), before.Local()
	switch {
	case before.IsZero():
		return "at an unknown time"
	case after.IsZero():
		return "before " + before.Format(format.ZonedTime)
	case after.Format(time.DateOnly) == before.Format(time.DateOnly):
		return after.Format(time.DateTime) + " to " + before.Format("15:04:05 MST")
	}
	return after.Format(time.DateTime) + " to " + before.Format(format.ZonedTime)
}
