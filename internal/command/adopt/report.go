package adopt

import (
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// undoCommand keeps what has changed since the adoption, such as the quota or the version of etcd.
const undoCommand = "elastic-etcd detach --yes"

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
	State     State           `json:"state"`
	Unit      string          `json:"unit"`
	Cluster   *joiner.ID      `json:"cluster_id"`
	Member    *string         `json:"member"`
	Size      *int            `json:"size"`
	File      string          `json:"file"`
	Text      string          `json:"text"`
	Generator *string         `json:"generator"`
	Warnings  []advice.Advice `json:"warnings"`
	Undo      string          `json:"undo"`
	Secret    *string         `json:"secret_id"`
	Timers    []string        `json:"timers"`

	NewPeerURLs    []string `json:"new_peer_urls"`
	InstalledUnits []string `json:"installed_units"`
	RemovedUnits   []string `json:"removed_units"`

	lacksMaintenance bool
}

// Report returns the part of the report that describes the member.
func (p Proposal) Report(unit string) Report {
	return Report{
		Unit:        unit,
		File:        confwrite.Path,
		Warnings:    p.Warnings,
		NewPeerURLs: p.NewPeerURLs,
		Cluster:     &p.Cluster.ID,
		Member:      &p.Self.Name,
		Size:        format.OrNull(len(p.Cluster.Members)),
	}
}

// withChange adds a change that has not been made yet.
func (r Report) withChange(c confwrite.Change) Report {
	r.State = Proposed
	r.Text = c.Text
	r.Generator = format.OrNull(c.Binary)
	r.Undo = undoCommand
	return r
}

// WriteJSON prints the report as JSON.
func (r Report) WriteJSON(w io.Writer) error {
	r.Warnings = append([]advice.Advice{}, r.Warnings...)
	r.Timers = format.NotNull(r.Timers)
	r.NewPeerURLs = format.NotNull(r.NewPeerURLs)
	r.InstalledUnits = format.NotNull(r.InstalledUnits)
	r.RemovedUnits = format.NotNull(r.RemovedUnits)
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
		b.WriteString(r.generatorText() + "\n")
	}

	b.WriteString(r.unitsText())
	b.WriteString(r.correctionText())
	b.WriteString(r.featuresText())
	for _, warning := range r.Warnings {
		fmt.Fprintf(&b, "warning: %s\n", format.Printable(warning.String()))
	}

	b.WriteString(r.ending())
	_, err := io.WriteString(w, format.PrintableLines(b.String()))
	return err
}

func (r Report) generatorText() string {
	return fmt.Sprintf("elastic-etcd's systemd generator is not installed on this host, "+
		"so the link that the file above mentions makes %s act as the generator.", *r.Generator)
}

const featuresOff = "Maintenance, snapshots, the history of keys, restart --all, upgrade, resize and config set are off."

func (r Report) secretText() string {
	return fmt.Sprintf("The ID of the secret is %s, which must be the same on all hosts.", *r.Secret)
}

// featuresText says what --all adds, or what is off without it.
func (r Report) featuresText() (text string) {
	if r.lacksMaintenance {
		return featuresOff + " To turn them on, create one secret with elastic-etcd secret new >etcd.secret, " +
			"and add --all --signing-secret-file etcd.secret to this command on each host.\n"
	}

	enable := "Enabled"
	if r.State == Proposed {
		enable = "Would enable"
	}

	if r.Secret != nil {
		text = r.secretText() + "\n"
	}

	if len(r.Timers) > 0 {
		text += fmt.Sprintf("%s %s.\n", enable, strings.Join(r.Timers, " and "))
	}

	return text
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
