package explain

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"html/template"
	"io"

	"github.com/sttts/elastic-etcd/internal/format"
)

//go:embed explain.html explain.css
var timelineFiles embed.FS

// timeline is the data of the HTML page, which is meant to be attached to a ticket. The page has no
// script and loads nothing, and its Content Security Policy enforces that even if a browser should
// take a member's name for markup.
type timeline struct {
	Title   string
	Nothing string // why there is no run
	Runs    []timelineRun
	Style   template.CSS
	Hash    string // of Style, for the Content Security Policy
}

type timelineRun struct {
	Decisions []shownDecision
	Picture   picture
}

// First returns the first decision, for the heading.
func (r timelineRun) First() shownDecision { return r.Decisions[0] }

// shownDecision has the texts of a decision.
type shownDecision struct {
	Host, Version, When, What, Why, Hint, Reason string
	Evidence                                     []section
}

// WriteHTML prints a self-contained page with a timeline for each run.
func WriteHTML(w io.Writer, q Query, found []Decision) error {
	style, _ := timelineFiles.ReadFile("explain.css") // embedded
	sum := sha256.Sum256(style)
	page := timeline{Title: "elastic-etcd: decisions", Style: template.CSS(style), Hash: base64.StdEncoding.EncodeToString(sum[:])}
	if q.Member != "" {
		page.Title += " about " + q.Member
	}
	if len(found) == 0 {
		page.Nothing = q.nothing()
	}
	for _, run := range runs(found) {
		page.Runs = append(page.Runs, newTimelineRun(run))
	}
	form, err := template.ParseFS(timelineFiles, "explain.html")
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := form.Execute(&b, page); err != nil {
		return err
	}
	_, err = io.WriteString(w, format.PrintableLines(b.String()))
	return err
}

func newTimelineRun(run []Decision) timelineRun {
	r := timelineRun{Picture: draw(run)}
	for _, d := range run {
		plan := d.Plans[0]
		r.Decisions = append(r.Decisions, shownDecision{
			Host: d.Policy.Name, Version: d.Version, When: d.when(), What: d.what(),
			Why: plan.Text, Hint: plan.Hint, Reason: string(plan.Reason), Evidence: d.evidence(),
		})
	}
	return r
}
