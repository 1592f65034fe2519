package explain

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// Draw implements screen.Drawer. A decision keeps its member's ID, because a member and its replacement often have the same name.
func (r Report) Draw(p *screen.Page) {
	switch {
	case len(r.Decisions) == 0:
		p.Text(r.Query.notFoundText())
	case r.Query.wantsEvidence():
		r.drawEvidence(p)
	default:
		r.drawList(p)
	}
}

func (r Report) drawList(p *screen.Page) {
	t := screen.Table{Columns: []screen.Column{{Heading: "TIME"}, {Heading: "DECISION"}, {Heading: "REASON", IsOptional: true}}}
	for _, d := range r.Decisions {
		reason := string(d.Plans[0].Reason)
		t.Rows = append(t.Rows, []screen.Cell{{Text: d.timeText()}, {Text: d.summary()}, {Text: reason}})
	}
	p.Table(t)

	p.Gap()
	p.Text("To see the evidence for a decision, run:")
	p.Command("elastic-etcd explain --member=NAME")
}

func (r Report) drawEvidence(p *screen.Page) {
	for _, d := range r.Decisions {
		title := d.timeText() + ": " + d.summary()
		if !r.Query.matches(d) {
			p.Text(title)
			continue
		}

		p.Heading(title)
		p.Indent(func() { d.drawFacts(p) })
		p.Gap()
	}
}

func (d Decision) drawFacts(p *screen.Page) {
	plan := d.Plans[0]
	facts := []screen.Fact{{Name: "why", Value: plan.Text}, {Name: "what to do", Value: plan.Hint}, {Name: "reason", Value: string(plan.Reason)}}

	sections := d.evidence()
	p.Details(func() { sections = slices.Concat(sections, d.details(), []section{{"file", []string{d.File}}}) })
	for _, s := range sections {
		facts = append(facts, screen.FactsOf(s.Heading, advice.Texts(s.Lines...))...)
	}
	p.Facts(facts...)
}
