package screen

import (
	"fmt"
	"strings"

	"github.com/rivo/uniseg"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// indentation is the number of columns by which a table, a command or a nested block is set off.
const indentation = 2

// A Drawer describes itself on a Page, beginning with its verdict.
type Drawer interface{ Draw(*Page) }

// DrawFunc makes a function a Drawer.
type DrawFunc func(*Page)

// Draw calls f.
func (f DrawFunc) Draw(p *Page) { f(p) }

// Render returns what d draws on this terminal.
func (t Terminal) Render(d Drawer) string {
	p := Page{terminal: t}
	d.Draw(&p)
	return p.out.String()
}

// Page collects the lines of one result or message. Its methods print nothing for an empty text.
type Page struct {
	terminal Terminal
	out      strings.Builder
	margin   int
	owesGap  bool

	addresses Addresses
}

// Text prints a paragraph.
func (p *Page) Text(text string) { p.Styled(Plain, text) }

// Styled prints a paragraph in a style, such as a verdict.
func (p *Page) Styled(style Style, text string) { p.paragraph(Cell{}, style, advice.Text(text), 0) }

// Advice prints a paragraph whose commands can be copied.
func (p *Page) Advice(text advice.Advice) { p.paragraph(Cell{}, Plain, text, 0) }

// Heading begins a section.
func (p *Page) Heading(text string) {
	p.Gap()
	p.Styled(Bold, text)
}

// Gap leaves one empty line, unless it would be the first or the last one.
func (p *Page) Gap() { p.owesGap = p.out.Len() > 0 }

// EndWithGap sets off what is printed after the page, such as an error.
func (p *Page) EndWithGap() {
	p.owesGap = false
	p.line(0, "")
}

// Indent sets off what draw prints.
func (p *Page) Indent(draw func()) {
	p.margin += indentation
	draw()
	p.margin -= indentation
}

// Labeled prints a paragraph that begins with a label, such as "warning:" or "-".
func (p *Page) Labeled(style Style, label, text string) {
	p.LabeledAdvice(style, label, advice.Text(text))
}

// LabeledAdvice is like Labeled, for a text with commands.
func (p *Page) LabeledAdvice(style Style, label string, text advice.Advice) {
	p.paragraph(Cell{label + " ", style}, Plain, text, indentation)
}

// Warning prints a warning and its hint.
func (p *Page) Warning(w advice.Warning) {
	p.Labeled(Caution, "warning:", w.Text)
	p.Hint(w.Hint)
}

// Command prints a command on a line of its own. It is never wrapped, so that it can be copied.
func (p *Page) Command(command string) {
	if command != "" {
		p.line(indentation, p.terminal.paint(typed, escape(command)))
	}
}

// Verbatim prints lines that must be neither wrapped nor colored, such as the contents of a file.
func (p *Page) Verbatim(text string) {
	for line := range strings.Lines(text) {
		p.line(0, escape(strings.TrimSuffix(line, "\n")))
	}
}

// Data prints bytes that a program reads, such as a script or a secret, exactly as they are.
func (p *Page) Data(data string) { p.out.WriteString(data) }

// Details calls draw only for a pipe and for -v. It adds to the rest of the page, and never replaces any of it.
func (p *Page) Details(draw func()) {
	if p.terminal.HasDetails {
		draw()
	}
}

// Step is one thing to do next. Its command may be empty.
type Step struct{ Text, Command string }

// Steps prints a numbered list.
func (p *Page) Steps(steps ...Step) {
	for i, step := range steps {
		p.Step(i+1, step)
	}
}

// Numbered is like Steps, for sentences.
func (p *Page) Numbered(texts ...advice.Advice) {
	for i, text := range texts {
		label := fmt.Sprintf("%d. ", i+1)
		p.paragraph(Cell{Text: label}, Plain, text, len(label))
	}
}

// Step prints one item of a numbered list.
func (p *Page) Step(number int, parts ...Step) {
	label := fmt.Sprintf("%d. ", number)
	for _, part := range parts {
		p.paragraph(Cell{Text: label}, Plain, advice.Text(part.Text), len(label))

		p.margin += len(label)
		p.Command(part.Command)
		p.margin -= len(label)
		label = pad("", len(label))
	}
}

// Section prints a list below a heading, unless it is empty.
func (p *Page) Section(heading string, items ...string) {
	if len(items) > 0 {
		p.Heading(heading)
	}
	for _, item := range items {
		p.Labeled(Plain, "-", item)
	}
}

// Fact is a value with its name, such as the age of the backup.
type Fact struct {
	Name, Value string
	Style       Style         // of the value
	Advice      advice.Advice // the value with its commands, if it has any

	bullet string
}

// FactsOf lists several values under one name. Dashes show where each one begins, in case it is wrapped.
func FactsOf(name string, values []advice.Advice) (facts []Fact) {
	bullet := ""
	if len(values) > 1 {
		bullet = "- "
	}

	for _, value := range values {
		facts = append(facts, Fact{Name: name, Value: value.String(), Advice: value, bullet: bullet})
		name = ""
	}
	return facts
}

// Facts prints the values aligned, and wraps each one beside its name.
func (p *Page) Facts(facts ...Fact) {
	column := 0
	for _, f := range facts {
		if f.Value != "" {
			column = max(column, uniseg.StringWidth(escape(f.Name))+gutter)
		}
	}

	for _, f := range facts {
		name := Cell{pad(escape(f.Name), column) + f.bullet, Bold}
		p.paragraph(name, f.Style, f.Advice.For(f.Value), column+len(f.bullet))
	}
}

// paragraph wraps a text behind a label. All lines but the first are indented by hang columns.
func (p *Page) paragraph(label Cell, style Style, text advice.Advice, hang int) {
	label.Text = escape(label.Text)
	lines := wrap(p.withAddresses(text), p.room()-uniseg.StringWidth(label.Text), p.room()-hang)

	for i, l := range lines {
		switch {
		case i == 0:
			first := p.terminal.paint(label.Style, label.Text) + p.terminal.paint(style, l.text)
			p.line(0, strings.TrimRight(first, " "))
		case l.isCommand:
			p.line(hang+indentation, p.terminal.paint(typed, l.text))
		default:
			p.line(hang, p.terminal.paint(style, l.text))
		}
	}
}

func (p *Page) room() int { return p.terminal.Width - p.margin }

func (p *Page) line(indent int, escaped string) {
	if p.owesGap {
		p.out.WriteByte('\n')
		p.owesGap = false
	}

	if escaped != "" {
		p.out.WriteString(strings.Repeat(" ", p.margin+indent) + escaped)
	}
	p.out.WriteByte('\n')
}
