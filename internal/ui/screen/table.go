package screen

import (
	"slices"
	"strings"

	"github.com/rivo/uniseg"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

const (
	// gutter is the number of spaces between two columns.
	gutter = 2
	// minWrappedWidth is the least width at which the last column is still readable if it is wrapped.
	minWrappedWidth = 24
)

// Cell is a text in a style.
type Cell struct {
	Text  string
	Style Style
}

// Column describes a column of a Table. It is left out if all its cells are empty.
type Column struct {
	Heading string
	// IsOptional means that the column appears only if there is room, or if a cell has the style Caution or Bad.
	IsOptional bool
	// IsDetail means that the column appears only with Page.Details.
	IsDetail bool
}

// Table has rows with one cell for each column. The first cell names the row.
type Table struct {
	Columns []Column
	Rows    [][]Cell
}

// Table prints a table within the terminal's width. To make it fit, it leaves out optional columns from the right, then
// wraps the last column, and finally prints each row as a list. It never cuts a cell.
func (p *Page) Table(t Table) {
	t = p.tableWithAddresses(t)
	p.Indent(func() {
		isHidden := func(c column) bool { return c.IsDetail && !p.terminal.HasDetails }
		columns := fit(slices.DeleteFunc(t.measure(), isHidden), p.room())
		if len(columns) == 0 {
			return
		}

		last := columns[len(columns)-1]
		roomForLast := p.room() - (totalWidth(columns) - last.width)
		if roomForLast < last.leastWidth() {
			p.rowsAsLists(columns)
			return
		}

		if slices.ContainsFunc(columns, func(c column) bool { return c.Heading != "" }) {
			p.row(columns, roomForLast, func(c column) Cell { return Cell{c.Heading, Faint} })
		}

		for i := range t.Rows {
			p.row(columns, roomForLast, func(c column) Cell { return c.cells[i] })
		}
	})
}

// column is a Column with its escaped cells.
type column struct {
	Column
	cells []Cell
	width int
}

func (t Table) measure() (columns []column) {
	for i, described := range t.Columns {
		c := column{Column: described}
		for _, row := range t.Rows {
			cell := Cell{escape(row[i].Text), row[i].Style}
			c.cells = append(c.cells, cell)
			c.width = max(c.width, uniseg.StringWidth(cell.Text))
			if cell.Style == Caution || cell.Style == Bad {
				c.IsOptional = false
			}
		}

		if c.width > 0 {
			c.Heading = escape(c.Heading)
			c.width = max(c.width, uniseg.StringWidth(c.Heading))
			columns = append(columns, c)
		}
	}

	return columns
}

// leastWidth returns the width that the column needs if it is wrapped.
func (c column) leastWidth() int {
	width := min(c.width, minWrappedWidth)
	for _, cell := range c.cells {
		for _, s := range wordsOf(cell.Text) {
			width = max(width, uniseg.StringWidth(s.text))
		}
	}
	return width
}

func fit(columns []column, room int) []column {
	for i := len(columns) - 1; i >= 0 && totalWidth(columns) > room; i-- {
		if columns[i].IsOptional {
			columns = slices.Delete(columns, i, i+1)
		}
	}
	return columns
}

func totalWidth(columns []column) int {
	width := gutter * (len(columns) - 1)
	for _, c := range columns {
		width += c.width
	}
	return width
}

func (p *Page) row(columns []column, roomForLast int, cellOf func(column) Cell) {
	var first strings.Builder
	for _, c := range columns[:len(columns)-1] {
		cell := cellOf(c)
		first.WriteString(p.terminal.paint(cell.Style, cell.Text))
		first.WriteString(strings.Repeat(" ", c.width+gutter-uniseg.StringWidth(cell.Text)))
	}

	last := cellOf(columns[len(columns)-1])
	lines := []span{{text: last.Text}}
	if uniseg.StringWidth(strings.TrimSpace(last.Text)) > roomForLast {
		lines = wrap(advice.Text(last.Text), roomForLast, roomForLast)
	}

	first.WriteString(p.terminal.paint(last.Style, lines[0].text))
	p.line(0, strings.TrimRight(first.String(), " "))
	for _, l := range lines[1:] {
		p.line(p.room()-roomForLast, p.terminal.paint(last.Style, l.text))
	}
}

func (p *Page) rowsAsLists(columns []column) {
	for i, name := range columns[0].cells {
		var facts []Fact
		for _, c := range columns[1:] {
			facts = append(facts, Fact{Name: strings.ToLower(c.Heading), Value: c.cells[i].Text, Style: c.cells[i].Style})
		}

		p.Styled(name.Style, name.Text)
		p.Indent(func() { p.Facts(facts...) })
	}
}
