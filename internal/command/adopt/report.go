package adopt

import (
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// State says what adopt did with the configuration.
type State string

// The states.
const (
	Proposed  State = "proposed"
	Written   State = "written"
	Unchanged State = "unchanged" // an earlier run has written it
)

// Report is the output of adopt. docs/reference/json.md explains the keys.
type Report struct {
	State     State      `json:"state"`
	Unit      string     `json:"unit"`
	Cluster   *joiner.ID `json:"cluster_id"`
	Member    *string    `json:"member"`
	Size      *int       `json:"size"`
	File      string     `json:"file"`
	Text      string     `json:"text"`
	Generator *string    `json:"generator"`
	Warnings  []string   `json:"warnings"`
	Undo      string     `json:"undo"`
}

// Report returns the report for a change that has not been made yet.
func (p Proposal) Report(unit string, c confwrite.Change) Report {
	return Report{
		State: Proposed, Unit: unit,
		Cluster: &p.Cluster.ID, Member: &p.Self.Name, Size: format.OrNull(len(p.Cluster.Members)),
		File: confwrite.Path, Text: c.Text, Generator: format.OrNull(c.Binary),
		Warnings: p.Warnings, Undo: confwrite.Undo(unit, c.Text),
	}
}

// WriteJSON prints the report as JSON.
func (r Report) WriteJSON(w io.Writer) error {
	r.Warnings = format.NotNull(r.Warnings)
	return format.WriteJSON(w, r)
}

// WriteText prints the report as text.
func (r Report) WriteText(w io.Writer) error {
	var b strings.Builder
	if r.Cluster != nil {
		fmt.Fprintf(&b, "%s runs member %q of cluster %s, which has %s.\n", r.Unit, *r.Member, r.Cluster, format.Count(*r.Size, "member", "members"))
	}
	fmt.Fprintf(&b, "%s %s:\n\n", map[State]string{Proposed: "Would write", Written: "Wrote", Unchanged: "An earlier run wrote"}[r.State], r.File)
	for line := range strings.Lines(r.Text) {
		b.WriteString("    " + line)
	}
	b.WriteString("\n")
	if r.Generator != nil {
		fmt.Fprintf(&b, "elastic-etcd's systemd generator is not installed on this host, "+
			"so the link that the file above mentions makes %s act as the generator.\n", *r.Generator)
	}
	for _, warning := range r.Warnings {
		fmt.Fprintf(&b, "warning: %s\n", format.Printable(warning))
	}
	b.WriteString(r.ending())
	_, err := io.WriteString(w, format.PrintableLines(b.String()))
	return err
}

func (r Report) ending() string {
	if r.State == Proposed {
		return "Nothing was changed. To write it, run this command again with --yes.\n"
	}
	done := "etcd was not restarted."
	if r.State == Unchanged {
		done = "Nothing was changed."
	}
	return fmt.Sprintf("%s elastic-etcd decides each start of %s. To undo this, run:\n\n    %s\n", done, r.Unit, r.Undo)
}
