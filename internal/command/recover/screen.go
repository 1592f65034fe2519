package recover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/recovery"
)

// Draw implements screen.Drawer.
func (p preview) Draw(page *screen.Page) {
	page.Styled(screen.Bold, "The cluster "+p.outcome())
	page.Gap()
	for _, w := range p.warnings {
		page.Warning(w)
	}

	page.Gap()
	page.Numbered(advice.Texts(previewSteps...)...)
	for _, member := range slices.Sorted(slices.Values(p.removed())) {
		page.Labeled(screen.Plain, "   -", member)
	}

	page.Gap()
	page.Text(strings.Join(p.lossLines(), " "))
	page.Gap()
	for _, text := range p.precautions() {
		page.Styled(screen.Caution, text)
	}
}

// drawRecovered shows the result of a recovery from this host alone. If the command is repeated, others may have joined.
func drawRecovered(plan recovery.Plan, othersHaveJoined bool) screen.DrawFunc {
	return func(p *screen.Page) {
		p.Styled(screen.Good, "The cluster is recovered, and accepts writes")
		if !othersHaveJoined {
			p.Text("This host is its only member. Now " + plan.HowToRejoin() + ".")
		}
	}
}

// DrawPlan shows the result of recover plan.
func DrawPlan(e recovery.Explanation) screen.DrawFunc {
	table := screen.Table{Columns: []screen.Column{{Heading: "MEMBER"}, {Heading: "HOST"}, {Heading: "LAST LOG ENTRY", IsOptional: true}, {Heading: "ROLE"}}}
	for _, m := range e.Members {
		table.Rows = append(table.Rows, []screen.Cell{{Text: m.Name}, {Text: m.Host}, {Text: m.LastEntry}, {Text: m.Role}})
	}

	return func(p *screen.Page) {
		p.Styled(screen.Bold, e.Summary)
		p.Gap()
		p.Table(table)
		for _, section := range e.Sections {
			p.Section(section.Title, section.Items...)
		}

		p.Heading("What to do, in this order")
		for i, step := range e.Steps {
			p.Step(i+1, partsOf(step)...)
		}
	}
}

func partsOf(step recovery.Instructions) (parts []screen.Step) {
	for _, part := range step {
		parts = append(parts, part)
	}
	return parts
}

// DrawConsequences shows the same as Consequences.
func (r *Recovery) DrawConsequences(p *screen.Page) {
	effects := r.plan.Effects(r.seen)
	p.Heading(fmt.Sprintf("Plan %s %s", r.plan.ID, effects.Title))
	p.Numbered(advice.Texts(effects.Items...)...)
}
