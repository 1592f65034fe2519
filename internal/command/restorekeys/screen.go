package restorekeys

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Draw shows the result or, if no write was attempted, the plan.
func (r Report) Draw(p *screen.Page) {
	if r.Undo != "" {
		p.Styled(screen.Good, r.success())
		return
	}

	r.drawPlan(p)
	p.Gap()
	p.Text("Nothing was changed.")
}

func (r Report) drawPlan(p *screen.Page) {
	p.Styled(screen.Bold, r.verdict())
	p.Gap()
	r.drawChanges(p)

	p.Gap()
	p.Facts(
		screen.Fact{Name: "Back to", Value: r.State.Describe(time.Now())},
		screen.Fact{Name: "Source", Value: r.source()},
		screen.Fact{Name: "Cluster", Value: r.Cluster.String()},
	)
	if r.Transactions > 1 {
		p.Gap()
		p.Styled(screen.Caution, r.notAtomic())
	}
}

func (r Report) verdict() string {
	actions := r.countByAction()
	var parts []string
	for _, action := range []string{create, update, remove, skip} {
		if n := actions[action]; n > 0 {
			parts = append(parts, format.Count(n, "key", "keys")+" to "+action)
		}
	}

	if len(parts) == 0 {
		return "No key differs"
	}
	return strings.Join(parts, ", ")
}

// drawChanges lists the writes, and then the skipped keys by reason. Keys and values are data, so they are never wrapped.
func (r Report) drawChanges(p *screen.Page) {
	listed, omission := r.listed()
	byReason := map[string][]*Change{}
	for _, c := range listed {
		byReason[c.Reason] = append(byReason[c.Reason], c)
	}

	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		if reason != "" {
			p.Heading("Skipped (" + explanations[reason] + ")")
		}
		for _, c := range byReason[reason] {
			c.draw(p)
		}
	}

	p.Gap()
	p.Text(omission)
}

func (c *Change) draw(p *screen.Page) {
	key := escape(string(c.key))
	if c.Action == skip {
		p.Verbatim("  " + key)
		p.Details(func() { c.drawNote(p) })
		return
	}

	p.Verbatim(fmt.Sprintf("  %s  %s\n%s", c.Action, key, valueLines(c.Current, c.Restored)))
	c.drawNote(p)
}

func (c *Change) drawNote(p *screen.Page) {
	p.Indent(func() { p.Labeled(screen.Caution, "note:", c.Note) })
}
