package render

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"html/template"
	"io"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

var (
	//go:embed page.html
	frame string
	//go:embed page.css
	style string
)

// WritePage prints a self-contained page. body is an HTML template that is executed with data. It can draw a *Picture
// by calling the template "picture".
//
// A page is meant to be attached to a ticket, so it contains no scripts and loads no resources. Its Content Security
// Policy enforces that, even if a browser should ever interpret a member's name as markup.
func WritePage[T any](w io.Writer, title, body string, data T) error {
	tmpl, err := template.New("frame").Parse(frame)
	if err == nil {
		_, err = tmpl.New("body").Parse(body)
	}

	if err != nil {
		return err
	}

	sum := sha256.Sum256([]byte(style))
	page := struct {
		Title string
		Style template.CSS
		Hash  string // of Style, for the Content Security Policy
		Data  T
	}{title, template.CSS(style), base64.StdEncoding.EncodeToString(sum[:]), data}
	var b bytes.Buffer
	if err := tmpl.Execute(&b, page); err != nil {
		return err
	}

	_, err = io.WriteString(w, format.PrintableLines(b.String()))
	return err
}

// Picture is the timeline of a period, with a row for each member, and numbered marks across all rows.
type Picture struct {
	Rows  []*Row
	Marks []Mark
	// Bands has the events of the whole cluster, which are drawn across all rows.
	Bands Row

	from, to time.Time
	layout   string
	parts    int
}

// Row has the name of a member, and bars that show its states over time.
type Row struct {
	Name string
	Bars []Bar

	top int
	of  *Picture
}

// Bar is a period in which a member was in one state. Class is the CSS class of that state.
type Bar struct {
	Class               string
	X, Y, Width, Height int
}

// Mark is a numbered vertical line. X is the position of the line, and NumberX that of its number. The number is moved
// to the right if it would otherwise overlap the previous number.
type Mark struct{ Number, X, NumberX int }

// Label is a time below the rows.
type Label struct {
	Class, Text string
	X           int
}

// Lane is the part of a row's height that a bar occupies.
type Lane struct{ top, height int }

// The lanes.
var (
	WholeLane = Lane{0, barHeight}
	ThinLane  = Lane{barHeight * 3 / 8, barHeight / 4}
	UpperLane = Lane{0, barHeight / 2}
	LowerLane = Lane{barHeight / 2, barHeight / 2}
)

// The dimensions of a picture, in SVG units.
const (
	nameWidth  = 130
	lineWidth  = 560
	rowHeight  = 26
	barHeight  = 16
	digitWidth = 12
	eventWidth = 4  // the minimum width of an event
	nameLength = 16 // characters
)

// NewPicture returns an empty picture. Its labels divide the period into the given number of parts. They format the times with
// the given layout, in the time zone of the period's end.
func NewPicture(from, to time.Time, layout string, parts int) *Picture {
	p := &Picture{from: from.In(to.Location()), to: to, layout: layout, parts: parts}
	p.Bands.of = p
	return p
}

// AddRow adds a row below the others.
func (p *Picture) AddRow(name string) *Row {
	if letters := []rune(format.Printable(name)); len(letters) > nameLength {
		name = string(letters[:nameLength-1]) + "…"
	}
	r := &Row{Name: name, top: p.Floor(), of: p}
	p.Rows = append(p.Rows, r)
	return r
}

// AddMark adds a mark with the next number. Marks must be added in chronological order.
func (p *Picture) AddMark(at time.Time) {
	number := len(p.Marks) + 1
	room := digitWidth * len(strconv.Itoa(number))
	p.Marks = append(p.Marks, Mark{number, p.x(at), max(p.x(at), p.lastNumberX()+room)})
}

func (p *Picture) lastNumberX() int {
	if len(p.Marks) == 0 {
		return 0
	}
	return p.Marks[len(p.Marks)-1].NumberX
}

// AddBar adds a bar, unless it is too short to be visible.
func (r *Row) AddBar(class string, lane Lane, from, to time.Time) {
	if x, end := r.of.x(from), r.of.x(to); end > x {
		r.Bars = append(r.Bars, Bar{class, x, r.top + lane.top, end - x, lane.height})
	}
}

// AddEvent adds a bar with a minimum width, so that even a short event is visible. It merges overlapping bars to keep
// the page small.
func (r *Row) AddEvent(class string, from, to time.Time) {
	x := min(r.of.x(from), nameWidth+lineWidth-eventWidth)
	width := max(r.of.x(to)-x, eventWidth)
	for i, b := range r.Bars {
		if b.Class == class && b.X <= x && x <= b.X+b.Width {
			r.Bars[i].Width = max(b.Width, x+width-b.X)
			return
		}
	}
	r.Bars = append(r.Bars, Bar{class, x, r.top, width, barHeight})
}

// Y returns the baseline of the name.
func (r *Row) Y() int { return r.top + barHeight*3/4 }

// Floor returns the bottom edge of the rows.
func (p *Picture) Floor() int { return (len(p.Rows) + 1) * rowHeight }

// BandHeight returns the height of all rows together.
func (p *Picture) BandHeight() int { return len(p.Rows) * rowHeight }

// Width returns the width of the whole picture.
func (p *Picture) Width() int { return max(nameWidth+lineWidth, p.lastNumberX()) + digitWidth }

// Height returns the height of the whole picture.
func (p *Picture) Height() int { return p.Floor() + rowHeight }

// Labels returns the times below the rows.
func (p *Picture) Labels() []Label {
	labels := []Label{{"", p.from.Format(p.layout), nameWidth}}
	for i := 1; i < p.parts; i++ {
		at := p.from.Add(p.to.Sub(p.from) / time.Duration(p.parts) * time.Duration(i))
		labels = append(labels, Label{"middle", at.Format(p.layout), p.x(at)})
	}
	return append(labels, Label{"end", p.to.Format(p.layout), nameWidth + lineWidth + digitWidth})
}

// x returns the horizontal position of a time.
func (p *Picture) x(at time.Time) int {
	share := float64(at.Sub(p.from)) / float64(max(p.to.Sub(p.from), time.Millisecond))
	return nameWidth + int(lineWidth*min(max(share, 0), 1))
}
