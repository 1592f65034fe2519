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
	for _, e := range r.Incidents {
		p.line("")
		p.line("%s  %s (%s)", e.when(r.Now), e.Summary, e.Cause)
		p.field("course", e.course(r.Now))
		p.field("evidence", e.Evidence...)
		p.field("Patroni", e.Patroni...)
		p.field("remedy", e.Remedy)
	}
	if len(r.Upkeep) > 0 {
		p.heading("Upkeep, which needs nothing:")
	}
	for _, e := range r.Upkeep {
		p.line("  %-22s  %s (%s)", e.when(r.Now), e.Summary, e.Cause)
	}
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
