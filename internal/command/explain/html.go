package explain

import (
	_ "embed"
	"io"

	"github.com/sttts/elastic-etcd/internal/ui/timeline"
)

//go:embed explain.html
var pageBody string

// page is the data of the HTML page.
type page struct {
	Nothing string // the message to show if no decision was found
	Runs    []timelineRun
}

type timelineRun struct {
	Decisions []shownDecision
	Picture   *timeline.Picture
}

// First returns the first decision, for the heading.
func (r timelineRun) First() shownDecision { return r.Decisions[0] }

// shownDecision is a decision formatted for the page.
type shownDecision struct {
	Host, Version, When, What, Why, Hint, Reason string
	Evidence                                     []section
}

// WriteHTML prints a self-contained page with a timeline for each run.
func WriteHTML(w io.Writer, q Query, found []Decision) error {
	title := "elastic-etcd: decisions"
	if q.Member != "" {
		title += " about " + q.Member
	}
	var p page
	if len(found) == 0 {
		p.Nothing = q.notFoundText()
	}
	for _, run := range groupByRun(found) {
		p.Runs = append(p.Runs, newTimelineRun(run))
	}
	return timeline.WritePage(w, title, pageBody, p)
}

func newTimelineRun(run []Decision) timelineRun {
	r := timelineRun{Picture: draw(run)}
	for _, d := range run {
		plan := d.Plans[0]
		r.Decisions = append(r.Decisions, shownDecision{
			Host: d.Policy.Name, Version: d.Version, When: d.timeText(), What: d.summary(),
			Why: plan.Text, Hint: plan.Hint, Reason: string(plan.Reason), Evidence: d.evidence(),
		})
	}
	return r
}
