package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Draw shows the verdict, the current risks, the past, and finally what the history does not cover.
func (r Report) Draw(p *screen.Page) {
	p.ShowAddresses(r.addresses)
	isAboutNow := !r.Until.Before(r.Now)
	if r.firstAid != nil && r.firstAid.HasTrouble() && isAboutNow {
		p.Form(screen.Bad, r.firstAid.Form)
		return
	}
	if !r.Quorum && isAboutNow && r.countRisks(risk.Now) > 0 {
		r.drawEmergency(p)
		return
	}

	r = r.narrowedToHistory()

	p.Styled(r.verdict())
	p.Text(r.stateText())
	if r.Quorum && r.hasRisk(risk.MemberDown) && !r.hasRisk(risk.Alarm) {
		p.Text(render.StillServes)
	}
	p.Text(r.briefOutageSummary())
	p.Text(r.failoverSummary())
	for _, line := range r.restoreSummary() {
		p.Text(line)
	}

	r.drawRisks(p)
	for _, s := range r.sections() {
		s.draw(p)
	}

	p.Gap()
	if r.SamplesPending {
		p.Styled(screen.Faint, samplesPendingText)
	}

	for _, gap := range r.History.Gaps {
		p.Styled(screen.Faint, gap)
	}

	p.Advice(r.History.Remedy)
	if !r.Quorum {
		p.EndWithGap()
	}
}

// drawEmergency fits on one screen: the verdict, and the first thing to do.
func (r Report) drawEmergency(p *screen.Page) {
	p.Styled(r.verdict())

	// The first risk is an unfinished command if there is one, and otherwise the most urgent.
	r.Risks = r.Risks[:1]
	r.drawRisks(p)

	p.Gap()
	p.Styled(screen.Faint, "For the history and any other risk, pipe this command into a pager.")
	p.EndWithGap()
}

// narrowedToHistory lets an uneventful report begin where the history does. What it says about that period needs no
// caveat, which every new cluster would get otherwise.
func (r Report) narrowedToHistory() Report {
	begins := r.History.Since
	beginsWithin := begins.After(r.Since) && begins.Before(r.Until)
	isEventful := len(r.Outages)+len(r.Incidents)+len(r.Failovers) > 0
	if !beginsWithin || isEventful {
		return r
	}

	r.Since = begins
	r.History.Gaps = r.History.Gaps[:len(r.History.Gaps)-1] // the last gap is the time before the history
	return r
}

func (r Report) verdict() (screen.Style, string) {
	switch {
	case r.QuorumLost:
		return screen.Bad, "etcd is down: it has no quorum, so it accepts no writes"
	case r.Slow:
		return screen.Bad, "etcd has not answered in time, and may only be slow"
	case !r.Quorum:
		return screen.Bad, "This host cannot reach a quorum"
	case r.countRisks(risk.Now) > 0:
		return screen.Bad, "Needs attention now: " + r.findingsText()
	case r.NeedsAction():
		return screen.Caution, "Needs attention: " + r.findingsText()
	case len(r.Logged) > 0:
		return screen.Caution, "No problem now, but etcd's journal shows earlier ones"
	case r.Healthy < r.Voters:
		return screen.Caution, "No problem found, but not all members could be checked"
	case len(r.History.Gaps) > 0:
		return screen.Caution, "No problem found, but the history is incomplete"
	}

	return screen.Good, "No problem found"
}

func (r Report) countRisks(urgency risk.Urgency) (n int) {
	for _, found := range r.Risks {
		if found.Urgency == urgency {
			n++
		}
	}
	return n
}

// findingsText counts what needs action. The cause of an outage is not counted again as an incident.
func (r Report) findingsText() string {
	var parts []string
	add := func(n int, noun string) {
		if n > 0 {
			parts = append(parts, format.Count(n, noun, noun+"s"))
		}
	}

	add(len(r.Risks)-r.countRisks(risk.Advice), "risk")
	add(len(r.Outages), "outage")
	add(len(slices.Concat(r.incidentsByKind()...)), "incident")
	add(r.countRisks(risk.Advice), "suggestion")
	return strings.Join(parts, ", ")
}

// briefOutageSummary leaves the limits of a healthy cluster's history to the end of the page.
func (r Report) briefOutageSummary() string {
	isHealthy := r.Quorum && r.Healthy == r.Voters
	if r.firstAid != nil && r.History.Last.IsZero() && len(r.Outages) == 0 {
		return "" // nothing could have recorded one
	}
	if isHealthy && len(r.Outages) == 0 {
		return "No etcd outage was recorded " + r.periodText() + "."
	}
	return r.outageSummary()
}

var urgencyStyles = map[risk.Urgency]screen.Style{risk.Now: screen.Bad, risk.Soon: screen.Caution, risk.Advice: screen.Bold}

func (r Report) drawRisks(p *screen.Page) {
	if r.Until.Before(r.Now) {
		p.Gap()
		p.Text(r.riskHeading())
	}

	for i, found := range r.Risks {
		if i < len(r.shownRisks) {
			found = r.shownRisks[i]
		}

		p.Gap()
		p.Labeled(urgencyStyles[found.Urgency], string(found.Urgency)+":", fmt.Sprintf("%s (%s)", found.Text, found.Code))
		p.Indent(func() { drawRemedy(p, found.Remedy) })
	}
}

// drawRemedy sets the steps off from the text of their risk, whose further lines are indented too.
func drawRemedy(p *screen.Page, steps risk.Remedy) {
	if len(steps) == 0 {
		return
	}

	p.Styled(screen.Bold, format.HintLabel)
	if len(steps) > 1 {
		p.Numbered(steps...)
		return
	}
	p.Indent(func() { p.Advice(steps[0]) })
}

func (s section) draw(p *screen.Page) {
	if len(s.Blocks) == 0 {
		return
	}

	p.Heading(s.Title)
	for i, b := range s.Blocks {
		if i > 0 && len(b.Fields) > 1 {
			p.Gap()
		}
		p.Text(b.Title)
		p.Indent(func() { p.Facts(b.facts()...) })
	}

	p.Styled(screen.Faint, s.Note)
}

func (b block) facts() (facts []screen.Fact) {
	for _, f := range b.Fields {
		facts = append(facts, screen.FactsOf(f.Label, f.Lines)...)
	}
	return facts
}
