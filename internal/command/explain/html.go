package explain

import (
	"cmp"
	_ "embed"
	"io"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/joiner"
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
	Picture   *render.Picture
}

// First returns the first decision, for the heading.
func (r timelineRun) First() shownDecision { return r.Decisions[0] }

// shownDecision is a decision formatted for the page.
type shownDecision struct {
	Host, Version, When, What, Why, Hint, Reason string
	Evidence                                     []section
}

// WriteHTML prints a self-contained page with a timeline for each run.
func (r Report) WriteHTML(w io.Writer) error {
	title := "elastic-etcd: decisions"
	if r.Query.Member != "" {
		title += " about " + r.Query.Member
	}
	var p page
	if len(r.Decisions) == 0 {
		p.Nothing = r.Query.notFoundText()
	}
	for _, run := range groupByRun(r.Decisions) {
		p.Runs = append(p.Runs, newTimelineRun(run))
	}
	return render.WritePage(w, title, pageBody, p)
}

func newTimelineRun(run []Decision) timelineRun {
	r := timelineRun{Picture: draw(run)}
	for _, d := range run {
		plan := d.Plans[0]
		r.Decisions = append(r.Decisions, shownDecision{
			Host:     d.Policy.Name,
			Version:  d.Version,
			When:     d.timeText(),
			What:     d.summary(),
			Why:      plan.Text,
			Hint:     plan.Hint,
			Reason:   string(plan.Reason),
			Evidence: append(d.evidence(), d.details()...),
		})
	}

	return r
}

// draw returns the timeline of a run, with a row for each member and a mark for each decision. It returns nil if the
// times of the run are unknown.
func draw(run []Decision) *render.Picture {
	from, to := run[0].Run, run[len(run)-1].Time
	if from.IsZero() || to.Before(from) {
		return nil
	}
	pic := render.NewPicture(from, to.Local(), time.TimeOnly, 1)
	for _, m := range membersOf(run) {
		addRow(pic, run, m)
	}
	for _, d := range run {
		pic.AddMark(d.Time)
	}
	return pic
}

// membersOf returns all members that appear in the decisions of a run.
func membersOf(run []Decision) []joiner.Member {
	var list []joiner.Member
	seen := map[joiner.ID]bool{}
	for _, d := range run {
		c, _ := d.Decision().Cluster()
		for _, m := range c.Members {
			if !seen[m.ID] {
				seen[m.ID], list = true, append(list, m)
			}
		}
	}
	return list
}

// addRow adds a row that shows when a member was in the member list, when it was unreachable, and when its log made no
// progress.
func addRow(pic *render.Picture, run []Decision, m joiner.Member) {
	name := m.Name
	class := "up"
	if !m.Started() {
		class = "new"
	}

	if slices.Equal(m.PeerURLs, run[0].Policy.PeerURLs) {
		name = run[0].Policy.Name
	}

	row := pic.AddRow(cmp.Or(name, m.ID.String()))
	from := run[0].Run
	for _, d := range run {
		c, _ := d.Decision().Cluster()
		for _, now := range c.Members {
			if now.ID == m.ID {
				row.AddBar(class, render.WholeLane, from, d.Time)
				if !m.Started() {
					continue
				}
				row.AddBar("silent", render.UpperLane, d.Time.Add(-time.Duration(now.Health.Unreachable)), d.Time)
				row.AddBar("stalled", render.LowerLane, d.Time.Add(-time.Duration(now.Health.Stalled)), d.Time)
			}
		}
		from = d.Time
	}
}
