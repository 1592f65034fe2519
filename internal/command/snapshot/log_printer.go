package snapshot

import (
	"bufio"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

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
