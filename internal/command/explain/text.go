package explain

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// WriteText prints a line for each decision, and the evidence if the query names a member or files.
func (r Report) WriteText(w io.Writer) error {
	var b strings.Builder
	switch {
	case len(r.Decisions) == 0:
		b.WriteString(format.Printable(r.Query.notFoundText()) + "\n")
	case r.Query.wantsEvidence():
		for _, d := range r.Decisions {
			fmt.Fprintf(&b, "%s  %s\n", d.timeText(), format.Printable(d.summary()))
			if r.Query.matches(d) {
				writeDetails(&b, d)
			}
		}
	default:
		writeList(&b, r.Decisions)
	}

	_, err := io.WriteString(w, b.String())
	return err
}

// notFoundText says that no decision was found, and where else to look.
func (q Query) notFoundText() string {
	text := "no matching decision was found in " + q.Dir
	if q.Member != "" {
		text += ": run this on the host that joined or left at the time when the member was removed"
	}
	return text
}

func writeList(b *strings.Builder, found []Decision) {
	t := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	for _, d := range found {
		fmt.Fprintf(t, "%s\t%s\t%s\n", d.timeText(), format.Printable(d.summary()), format.Printable(string(d.Plans[0].Reason)))
	}
	t.Flush()
	b.WriteString("to see the evidence for a decision, run: elastic-etcd explain --member=NAME\n")
}

func writeDetails(b *strings.Builder, d Decision) {
	plan := d.Plans[0]
	t := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	format.Row(t, "why", plan.Text)
	if plan.Hint != "" {
		format.Row(t, "what to do", plan.Hint)
	}

	format.Row(t, "reason", string(plan.Reason))
	for _, p := range d.evidence() {
		for i, line := range p.Lines {
			if i > 0 {
				p.Heading = ""
			}
			format.Row(t, p.Heading, line)
		}
	}

	format.Row(t, "file", d.File)
	t.Flush()
}
