package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Draw shows the verdict, the current risks, the past, and finally what the history does not cover.
func (r Report) Draw(p *screen.Page) {
	p.ShowAddresses(r.addresses)
	isEmergency := len(r.Risks.Troubles()) > 0 && (!r.Quorum || r.unadopted != nil) && !r.Until.Before(r.Now)
	if !isEmergency {
		r = r.narrowedToHistory()
		p.Styled(r.verdict())
		r.drawAll(p)
		r.drawOffer(p)
		return
	}

	// What must be done first fits on one screen.
	r.drawTroubles(p)
	if r.unadopted == nil && r.Risks.Has(risk.NoQuorum) && !r.QuorumLost && !r.Slow {
		p.Text("That is as seen from this host. If it is cut off, the others may have a quorum.")
	}

	hasOmitted := r.unadopted == nil
	p.Details(func() {
		hasOmitted = false
		r.Risks = filter.Drop(r.Risks, risk.Risk.IsTrouble)
		p.Gap()
		r.drawAll(p)
	})
	if hasOmitted {
		p.Styled(screen.Faint, "For the history and any other risk, add -v.")
	}
}

func (r Report) drawTroubles(p *screen.Page) {
	troubles := r.Risks.Forms()
	for _, trouble := range troubles {
		p.Verdict(screen.Bad, trouble)
	}

	p.StepsOf(troubles...)
	p.Gap()
	if r.unadopted != nil {
		for _, note := range r.unadopted.Notes() {
			p.Styled(screen.Faint, note)
		}
	}
}

// drawOffer ends the report of an unadopted host.
func (r Report) drawOffer(p *screen.Page) {
	if r.unadopted == nil {
		return
	}

	for _, note := range r.unadopted.Notes() {
		p.Styled(screen.Faint, note)
	}
	isOffered := r.Risks.Has(risk.TimerOff) && r.unadopted.Install == nil
	if r.Quorum && !isOffered {
		p.WhatToDo(r.unadopted.Offer()...)
	}
}

func (r Report) drawAll(p *screen.Page) {
	p.Text(r.stateText())
	if r.Quorum && r.Risks.Has(risk.MemberDown) && r.Healthy == r.Voters/2+1 {
		p.Text("If another member fails, the quorum is lost.")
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
	p.Details(func() { p.Styled(screen.Faint, r.minorGap) })

	if r.unadopted == nil { // there, the adoption starts the history
		p.Advice(r.History.Remedy)
	}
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
	last := len(r.History.Gaps) - 1 // the time before the history
	r.History.Gaps, r.minorGap = r.History.Gaps[:last], r.History.Gaps[last]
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
	case len(r.Outages)+len(r.Incidents) > 0:
		return screen.Caution, "No problem now, but earlier: " + r.findingsText()
	case len(filter.Drop(r.Failovers, Failover.mayBeSamePrimary)) > 0:
		return screen.Caution, "No problem with etcd, but Patroni has changed its primary"
	case len(r.Logged) > 0:
		return screen.Caution, "No problem now, but etcd's journal shows earlier ones"
	case r.Healthy < r.Voters:
		return screen.Caution, "No problem found, but not all members could be checked"
	case r.IsPartial:
		return screen.Caution, "No problem found, but some checks have timed out"
	case len(r.History.Gaps) > 0:
		return screen.Caution, "No problem found, but the history is incomplete"
	}

	return screen.Good, "No problem found"
}

func (r Report) countRisks(urgency risk.Urgency) (n int) {
	for _, found := range r.Risks.Shown() {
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

	add(len(r.Risks.Shown())-r.countRisks(risk.Advice), "risk")
	add(len(r.Outages), "outage")
	add(len(slices.Concat(r.incidentsByKind()...)), "incident")
	add(r.countRisks(risk.Advice), "suggestion")
	return strings.Join(parts, ", ")
}

// briefOutageSummary leaves the limits of a healthy cluster's history to the end of the page.
func (r Report) briefOutageSummary() string {
	isHealthy := r.Quorum && r.Healthy == r.Voters
	if r.unadopted != nil && r.History.Last.IsZero() && len(r.Outages) == 0 {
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

	for _, found := range r.Risks.Shown() {
		p.Gap()
		p.Labeled(urgencyStyles[found.Urgency], string(found.Urgency)+":", fmt.Sprintf("%s (%s)", found.Brief(), found.Code))
		p.Remedy(found.Remedy...)
		p.Details(func() {
			p.Indent(func() {
				for _, detail := range found.Details() {
					p.LabeledAdvice(screen.Faint, "detail:", detail)
				}
			})
		})
	}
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
