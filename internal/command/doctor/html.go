package doctor

import (
	"cmp"
	_ "embed"
	"io"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/joiner"
)

//go:embed doctor.html
var pageBody string

// WriteHTML prints a self-contained page with a timeline of all members.
func (r Report) WriteHTML(w io.Writer) error {
	return render.WritePage(w, "elastic-etcd doctor", pageBody, struct {
		Report
		Summary            []string
		State, RiskHeading string
		Sections           []section
		Picture            *render.Picture
	}{r, r.summary(), r.stateText(), r.riskHeading(), r.sections(), r.draw()})
}

// draw returns the timeline. An outage is a band across all rows, and any other event is a bar in its member's row.
func (r Report) draw() *render.Picture {
	entries := slices.Concat(r.Planned, r.Incidents) // incidents are drawn last, on top of planned events
	from := r.timelineStart(entries)
	layout := "Jan 2 15:04"
	if r.Until.Sub(from) < 10*time.Minute { // without seconds, the labels of the axis would repeat
		layout = time.TimeOnly
	}

	pic := render.NewPicture(from, r.Until.In(r.Now.Location()), layout, 4)
	rows := r.addRows(pic, entries)
	for _, e := range entries {
		class := "stalled"
		end := r.barEnd(e.Time.Add(e.Lasted), e.Ongoing)
		if e.IsHarmless() {
			class = "new"
		}
		for _, peer := range e.Peers {
			rows[peer.ID].AddEvent("stalled peer", e.Time, end)
		}
		if e.Member.ID != 0 {
			rows[e.Member.ID].AddEvent(class, e.Time, end)
		}
	}

	for _, o := range r.Outages {
		pic.Bands.AddEvent("silent", o.From, r.barEnd(o.To, o.Ongoing))
	}

	for _, o := range selectForDisplay(r.Outages, Outage.weight) {
		pic.AddMark(o.From)
	}

	if r.HasPatroni {
		row := pic.AddRow("Patroni")
		for _, f := range r.Failovers {
			row.AddEvent("failover", f.Time, f.Time)
		}
	}

	return pic
}

// timelineStart returns the time at which the timeline begins. It skips the part of the period for which there is no data.
func (r Report) timelineStart(entries []Entry) time.Time {
	known := []time.Time{cmp.Or(r.History.Since, r.Since)}
	for _, e := range entries {
		known = append(known, e.Window.From)
	}
	for _, f := range r.Failovers {
		known = append(known, f.Time)
	}
	return slices.MaxFunc([]time.Time{r.Since, slices.MinFunc(known, time.Time.Compare)}, time.Time.Compare)
}

// addRows adds a row for each member, sorted by name. That includes former members that an entry refers to.
func (r Report) addRows(pic *render.Picture, entries []Entry) map[joiner.ID]*render.Row {
	members, rows := slices.Clone(r.Members), map[joiner.ID]*render.Row{}
	for _, e := range entries {
		members = append(members, e.Peers...)
		if e.Member.ID != 0 {
			members = append(members, e.Member)
		}
	}

	// The shorter name comes first, so that db9 precedes db10.
	slices.SortStableFunc(members, func(a, b incident.Member) int {
		return cmp.Or(len(a.String())-len(b.String()), cmp.Compare(a.String(), b.String()))
	})

	for _, m := range members {
		if rows[m.ID] == nil {
			rows[m.ID] = pic.AddRow(m.String())
		}
	}

	for _, m := range r.Members {
		if !r.History.Since.IsZero() {
			rows[m.ID].AddBar("up", render.ThinLane, r.History.Since, r.barEnd(r.History.Last, r.History.Recording))
		}
	}

	return rows
}

// barEnd returns the time at which a bar ends, which is now if the event is ongoing.
func (r Report) barEnd(last time.Time, ongoing bool) time.Time {
	if ongoing {
		return r.Now
	}
	return last
}
