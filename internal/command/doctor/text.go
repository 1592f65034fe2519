package doctor

import (
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// WriteText prints a report for a pipe or a file.
func (r Report) WriteText(w io.Writer) error {
	lines := r.summary()
	for _, s := range r.sections() {
		lines = append(lines, s.lines()...)
	}

	lines = append(lines, "")
	if r.Quorum { // without a quorum, the summary already includes the state
		lines = append(lines, r.stateText())
	}

	lines = append(lines, r.riskHeading())
	for _, found := range r.Risks {
		text := []advice.Advice{advice.Of("%s (%s)", found.Text, found.Code)}
		lines = append(lines, field{string(found.Urgency), append(text, found.Remedy...)}.lines()...)
	}

	for i, line := range lines {
		lines[i] = format.Printable(line) + "\n" // untrusted text must not be able to add lines
	}

	_, err := io.WriteString(w, strings.Join(lines, ""))
	return err
}

func (s section) lines() (lines []string) {
	if len(s.Blocks) > 0 {
		lines = []string{"", s.Title + ":"}
	}

	for i, b := range s.Blocks {
		if i > 0 && len(b.Fields) > 1 {
			lines = append(lines, "")
		}
		lines = append(lines, b.Title)
		for _, f := range b.Fields {
			lines = append(lines, f.lines()...)
		}
	}

	if s.Note != "" {
		lines = append(lines, s.Note)
	}

	return lines
}

func (f field) lines() (lines []string) {
	label := f.Label + ":"
	for _, text := range f.Lines {
		lines = append(lines, fmt.Sprintf("  %-9s %s", label, text.String()))
		label = ""
	}
	return lines
}
