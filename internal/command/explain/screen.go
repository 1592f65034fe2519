package explain

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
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

// outcomes say what a host has achieved when a run is done. The other reasons have several outcomes.
var outcomes = map[joiner.Reason]string{
	joiner.PromoteDone: "runs as a voter",
	joiner.LeaveDone:   "is no longer a member",
	joiner.LeaveLast:   "stays, as the last voter",
	joiner.RepairDone:  "has no old data left",
	joiner.RestoreDone: "has restored a snapshot",
}

// screenSummary is like summary, but says with which result a run was done.
func (d Decision) screenSummary() string {
	plan := d.Plans[0]
	switch outcome := outcomes[plan.Reason]; {
	case plan.Step != joiner.StepDone || d.Rules == "":
		return d.summary()
	case outcome != "":
		return "host " + d.Policy.Name + " " + outcome
	}
	return "host " + d.Policy.Name + ": " + plan.Text
}

func (r Report) drawList(p *screen.Page) {
	t := screen.Table{Columns: []screen.Column{{Heading: "TIME"}, {Heading: "DECISION"}, {Heading: "REASON", IsOptional: true}}}
	for _, d := range r.Decisions {
		reason := string(d.Plans[0].Reason)
		t.Rows = append(t.Rows, []screen.Cell{{Text: d.timeText()}, {Text: d.screenSummary()}, {Text: reason}})
	}
	p.Table(t)

	p.Gap()
	p.Text("To see the evidence for a decision, run:")
	p.Command("elastic-etcd explain --member=NAME")
}

func (r Report) drawEvidence(p *screen.Page) {
	for _, d := range r.Decisions {
		title := d.timeText() + ": " + d.screenSummary()
		if !r.Query.matches(d) {
			p.Text(title)
			continue
		}

		p.Heading(title)
		p.Indent(func() { p.Facts(d.facts()...) })
		p.Gap()
	}
}

func (d Decision) facts() []screen.Fact {
	plan := d.Plans[0]
	facts := []screen.Fact{{Name: "why", Value: plan.Text}, {Name: "what to do", Value: plan.Hint}, {Name: "reason", Value: string(plan.Reason)}}
	for _, s := range d.evidenceByName() {
		facts = append(facts, screen.FactsOf(s.Heading, advice.Texts(s.Lines...))...)
	}
	return facts
}

// evidenceByName is like evidence, without the IDs and the addresses of healthy members.
func (d Decision) evidenceByName() []section {
	c, found := d.Decision().Cluster()
	if !found {
		return d.evidence()
	}

	var witnesses []string
	for _, w := range d.Plans[0].Witnesses {
		name := w.String()
		if w.Member != 0 {
			name = render.MemberName(c, w.Member)
		}
		witnesses = append(witnesses, name)
	}

	slices.Sort(witnesses)

	cluster := render.MemberLines(c)
	if c.ProgressUnknown != "" {
		cluster = append(cluster, "the leader's progress is not known: "+c.ProgressUnknown)
	}

	return d.evidenceWith([]string{strings.Join(witnesses, ", ")}, cluster)
}
