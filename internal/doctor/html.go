package doctor

import (
	_ "embed"
	"io"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/incident"
	"github.com/sttts/elastic-etcd/internal/risk"
	"github.com/sttts/elastic-etcd/internal/timeline"
	"github.com/sttts/elastic-etcd/joiner"
)

//go:embed doctor.html
var pageBody string

// pageData is the data of the HTML page.
type pageData struct {
	Now, State, Count string
	Memory            Memory
	Picture           *timeline.Picture
	Told              []shownEntry
	More, Upkeep      []string
	Risks             []risk.Risk
}

type shownEntry struct {
	Entry
	When, Course string
}

// WriteHTML prints a self-contained page with a timeline of all members.
func WriteHTML(w io.Writer, r Report) error {
	d := r.digest()
	p := pageData{
		Now: r.Now.Format(time.DateTime + " MST"), State: r.state(), Count: r.count(), Memory: r.Memory,
		Picture: r.draw(), More: d.More, Upkeep: d.Upkeep, Risks: r.Risks,
	}
	for _, e := range d.Told {
		p.Told = append(p.Told, shownEntry{e, e.when(r.Now), e.course(r.Now)})
		p.Picture.AddMark(e.Time)
	}
	return timeline.WritePage(w, "elastic-etcd doctor", pageBody, p)
}

// draw returns a picture with a bar for each entry. A member that is gone has a row if an entry names it.
func (r Report) draw() *timeline.Picture {
	entries := slices.Concat(r.Upkeep, r.Incidents) // an incident covers the upkeep beside it
	from := r.firstKnown(entries)
	pic, rows := timeline.New(from, r.Now, "Jan 2 15:04", 4), map[joiner.ID]*timeline.Row{}
	for _, m := range r.Members {
		rows[m.ID] = pic.AddRow(m.String())
		rows[m.ID].AddBar("up", timeline.Thin, from, r.Now)
	}
	add := func(class string, m incident.Member, e Entry) {
		if rows[m.ID] == nil {
			rows[m.ID] = pic.AddRow(m.String())
		}
		end := e.Time.Add(e.Lasted)
		if e.Ongoing {
			end = r.Now
		}
		rows[m.ID].AddEvent(class, e.Time, end)
	}
	for _, e := range entries {
		for _, peer := range e.Peers {
			add("stalled", peer, e)
		}
		switch {
		case e.Member.ID == 0:
		case e.Cause.Ordered():
			add("new", e.Member, e)
		default:
			add("silent", e.Member, e)
		}
	}
	return pic
}

// firstKnown returns the beginning of the picture, which leaves out the time before anything is known.
func (r Report) firstKnown(entries []Entry) time.Time {
	first := r.Memory.Since
	for _, e := range entries {
		if first.IsZero() || e.Window.From.Before(first) {
			first = e.Window.From
		}
	}
	if first.Before(r.Since) {
		return r.Since
	}
	return first
}
