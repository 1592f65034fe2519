package conffile

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// WriteFindings prints a line for each finding, and a confirmation if none is a mistake.
func (c *Config) WriteFindings(w io.Writer, all []Finding) error {
	var text strings.Builder
	for _, f := range all {
		fmt.Fprintln(&text, f)
	}
	if !slices.ContainsFunc(all, IsMistake) {
		fmt.Fprintf(&text, "%s: the configuration of %s is valid\n", cmp.Or(strings.Join(c.files.Files, ", "), "kernel command line"), c.Unit)
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// ReportJSON is the output of check-config -o json.
type ReportJSON struct {
	Files    []string      `json:"files"`
	Unit     string        `json:"unit"`
	Findings []FindingJSON `json:"findings"`
}

// FindingJSON is a Finding in a ReportJSON.
type FindingJSON struct {
	Place   string `json:"place"`
	Text    string `json:"text"`
	Warning bool   `json:"warning"`
}

// WriteFindingsJSON prints the findings as a ReportJSON.
func (c *Config) WriteFindingsJSON(w io.Writer, all []Finding) error {
	shown := ReportJSON{Files: format.NotNull(c.files.Files), Unit: c.Unit, Findings: []FindingJSON{}}
	for _, f := range all {
		shown.Findings = append(shown.Findings, FindingJSON{f.Place, f.Text, f.Warning})
	}
	return format.WriteJSON(w, shown)
}
