package adopt

import (
	"io"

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
