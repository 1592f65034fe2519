package explain

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// picture shows a run over time: a row for each member, and a mark for each decision.
type picture struct {
	Width, Height    int
	Start, End       string
	LineStart, Floor int // the left and the bottom edge of the rows
	Rows             []memberRow
	Marks            []mark

	from, to time.Time
}

// memberRow has the name of a member, and bars for its states over time.
type memberRow struct {
	Name string
	Y    int
	Bars []bar
}

// bar is a period in which a member was in one state. Class is the CSS class of that state.
type bar struct {
	Class               string
	X, Y, Width, Height int
}

// mark is the vertical line of a decision. NumberX is moved right of X where the number would
// overlap the previous one.
type mark struct{ Number, X, NumberX int }

// The sizes of a picture, in its own units.
const (
	nameWidth  = 130
	lineWidth  = 560
	rowHeight  = 26
	barHeight  = 16
	digitWidth = 12
)

// draw returns the picture of a run, an empty one if its times are not known.
func draw(run []Decision) picture {
	pic := picture{LineStart: nameWidth, from: run[0].Run, to: run[len(run)-1].Time}
	if pic.from.IsZero() || pic.to.Before(pic.from) {
		return picture{}
	}
	pic.Start, pic.End = pic.from.Local().Format(time.TimeOnly), pic.to.Local().Format(time.TimeOnly)
	for _, m := range membersOf(run) {
		pic.Rows = append(pic.Rows, pic.row(run, m, (len(pic.Rows)+1)*rowHeight))
	}
	taken := 0
	for i, d := range run {
		taken = max(pic.x(d.Time), taken+digitWidth)
		pic.Marks = append(pic.Marks, mark{i + 1, pic.x(d.Time), taken})
	}
	pic.Floor = (len(pic.Rows) + 1) * rowHeight
	pic.Width, pic.Height = max(nameWidth+lineWidth, taken)+digitWidth, pic.Floor+rowHeight
	return pic
}

// x returns the horizontal position of a time.
func (p picture) x(at time.Time) int {
	share := float64(at.Sub(p.from)) / float64(max(p.to.Sub(p.from), time.Millisecond))
	return nameWidth + int(lineWidth*min(max(share, 0), 1))
}

// membersOf lists all members that the decisions of a run saw.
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

// row draws for how long a member was listed, silent and stalled.
func (p picture) row(run []Decision, m joiner.Member, y int) memberRow {
	name, class := m.Name, "up"
	if !m.Started() {
		class = "new"
	}
	if slices.Equal(m.PeerURLs, run[0].Policy.PeerURLs) {
		name = run[0].Policy.Name
	}
	row := memberRow{Name: cmp.Or(name, m.ID.String()), Y: y + barHeight*3/4}
	add := func(class string, from, to time.Time, y, height int) {
		if x := p.x(from); p.x(to) > x {
			row.Bars = append(row.Bars, bar{class, x, y, p.x(to) - x, height})
		}
	}
	from := p.from
	for _, d := range run {
		c, _ := d.Decision().Cluster()
		for _, now := range c.Members {
			if now.ID == m.ID {
				add(class, from, d.Time, y, barHeight)
				if !m.Started() {
					continue
				}
				add("silent", d.Time.Add(-time.Duration(now.Health.Silent)), d.Time, y, barHeight/2)
				add("stalled", d.Time.Add(-time.Duration(now.Health.Stalled)), d.Time, y+barHeight/2, barHeight/2)
			}
		}
		from = d.Time
	}
	return row
}
