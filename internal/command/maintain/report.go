package maintain

import (
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Report is the output of maintain.
type Report struct {
	DryRun bool     `json:"dry_run"`
	Done   []Action `json:"done"`
	// Largest are the prefixes that fill the quota, if --nospace cannot free it.
	Largest []Prefix `json:"largest_prefixes,omitempty"`
}

// Action is one thing that a maintenance task has done. Task is the name of that task.
type Action struct {
	Task string `json:"chore"`
	Text string `json:"text"`
}

// Write prints the report as text, or as JSON.
func (r Report) Write(w io.Writer, asJSON bool) error {
	if asJSON {
		return format.WriteJSON(w, r)
	}
	var b strings.Builder
	lead := "done:"
	if r.DryRun {
		lead = "would"
	}
	for _, d := range r.Done {
		fmt.Fprintln(&b, lead, format.Printable(d.Text))
	}
	if len(r.Done) == 0 {
		b.WriteString("nothing to do\n")
	}
	if len(r.Largest) > 0 {
		b.WriteString("the largest prefixes:\n")
		writePrefixes(&b, r.Largest, "  ")
	}
	_, err := io.WriteString(w, b.String())
	return err
}
