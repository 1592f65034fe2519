package doctor

import (
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/format"
)

// WriteText prints a report for a terminal.
func WriteText(w io.Writer, r Report) error {
	var p printer
	p.line("%s", r.state())
	p.line("%s", r.count())
	for _, gap := range r.Memory.Gaps {
		p.line("%s", gap)
	}
	if r.Memory.Remedy != "" {
		p.line("%s", r.Memory.Remedy)
	}
	d := r.digest()
	for _, e := range d.Told {
		p.line("")
		p.line("%s  %s", e.when(r.Now), e.headline())
		p.field("course", e.course(r.Now))
		p.field("evidence", e.Evidence...)
		p.field("Patroni", e.Patroni...)
		p.field("remedy", e.Remedy)
	}
	p.list("More of the same:", d.More)
	p.list("Upkeep, which needs nothing:", d.Upkeep)
	if len(r.Risks) == 0 {
		p.heading("No risk was found.")
	} else {
		p.heading("Risks, the most urgent first:")
	}
	for _, found := range r.Risks {
		p.field(string(found.Urgency), fmt.Sprintf("%s (%s)", found.Text, found.Code), found.Remedy)
	}
	_, err := io.WriteString(w, p.String())
	return err
}

// printer escapes each line, so that no text can forge another.
type printer struct{ strings.Builder }

func (p *printer) line(text string, args ...any) {
	p.WriteString(format.Printable(fmt.Sprintf(text, args...)) + "\n")
}

func (p *printer) heading(text string) {
	p.line("")
	p.line("%s", text)
}

func (p *printer) list(heading string, lines []string) {
	if len(lines) > 0 {
		p.heading(heading)
	}
	for _, text := range lines {
		p.line("  %s", text)
	}
}

// field prints the lines that are not empty, with a label before the first.
func (p *printer) field(label string, lines ...string) {
	label += ":"
	for _, text := range lines {
		if text != "" {
			p.line("  %-9s %s", label, text)
			label = ""
		}
	}
}
