// Package snapshotlist implements the commands that need only a listing: snapshot list and snapshot prune.
package snapshotlist

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Report is the output of snapshot list.
type Report struct {
	Snapshots []Snapshot `json:"snapshots"` // the oldest first
	// Latest is the file that a restore on a host without data would take. If there is none, Unclear may say why.
	Latest  *string  `json:"latest"`
	Unclear string   `json:"unclear,omitempty"`
	Omitted int      `json:"omitted,omitempty"`
	Windows []Window `json:"windows"`

	zone *time.Location
}

// Snapshot is one row of a Report.
type Snapshot struct {
	File     string              `json:"file"`
	Name     string              `json:"name"`
	Time     time.Time           `json:"time"`
	Cluster  joiner.ID           `json:"cluster"`
	Timeline *catalog.TimelineID `json:"timeline"`
	Parent   *catalog.TimelineID `json:"parent"`
	Revision int64               `json:"revision"`
	Size     int64               `json:"size"`
	Frequent bool                `json:"frequent"`
	Notes    []string            `json:"notes"`

	stored backup.Stored
}

// NewReport describes a listing.
func NewReport(l backup.Listing, q catalog.Query) Report {
	rules := l.ForRules()
	choice := catalog.Choose(rules, q)
	latest, chosen := choice.Latest()
	r := Report{Snapshots: []Snapshot{}, Latest: format.OrNull(latest.Location), Unclear: choice.Unclear, Omitted: l.Omitted}
	r.Windows, r.zone = []Window{}, q.Now.Location()
	for _, s := range l.Snapshots {
		if q.Timeline != "" && s.Timeline.ID != q.Timeline && s.Location() != latest.Location {
			continue
		}
		row := rowOf(s)
		switch {
		case chosen && row.File == latest.Location:
			row.Notes = append(row.Notes, "latest")
		case slices.ContainsFunc(choice.Candidates, func(e catalog.Entry) bool { return e.Location == row.File }):
			row.Notes = append(row.Notes, "candidate")
		}
		r.Snapshots = append(r.Snapshots, row)
	}
	for _, rows := range byTimeline(r.Snapshots) {
		r.Windows = append(r.Windows, windowsOf(rules.Entries, rows[0].stored.Entry().Timeline)...)
	}
	return r
}

func rowOf(s backup.Stored) Snapshot {
	return Snapshot{
		File: s.Location(), Name: s.Name, Time: s.Time, Cluster: s.Cluster, Revision: s.Revision, Size: s.Size, Frequent: s.IsFrequent(),
		Timeline: format.OrNull(s.Timeline.ID), Parent: format.OrNull(s.Timeline.Parent), Notes: format.NotNull(s.Notes()), stored: s,
	}
}

// Text returns a table for each timeline.
func (r Report) Text() string {
	var parts []string
	for _, rows := range byTimeline(r.Snapshots) {
		parts = append(parts, table(withoutOlderFrequent(rows))+r.coverage(rows))
	}
	if r.Omitted > 0 {
		parts = append(parts, format.Count(r.Omitted, "older snapshot is", "older snapshots are")+" not shown.\n")
	}
	switch {
	case r.Unclear != "":
		parts = append(parts, "It is unclear which snapshot is the latest: "+format.Printable(r.Unclear)+".\n")
	case r.Latest == nil && len(r.Snapshots) > 0:
		parts = append(parts, "No snapshot is verified. To verify them, pass the secret that has signed them as --secret-file.\n")
	}
	return strings.Join(parts, "\n")
}

// withoutOlderFrequent keeps a frequent snapshot only if it is the last one, or if a restore may choose it.
func withoutOlderFrequent(rows []Snapshot) []Snapshot {
	return slices.DeleteFunc(slices.Clone(rows), func(s Snapshot) bool {
		mayBeChosen := slices.Contains(s.Notes, "latest") || slices.Contains(s.Notes, "candidate")
		return s.Frequent && !mayBeChosen && s.File != rows[len(rows)-1].File
	})
}

func byTimeline(rows []Snapshot) (groups [][]Snapshot) {
	for _, s := range rows {
		i := slices.IndexFunc(groups, func(g []Snapshot) bool {
			return g[0].Cluster == s.Cluster && g[0].stored.Timeline.ID == s.stored.Timeline.ID
		})
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], s)
	}
	return groups
}

func table(rows []Snapshot) string {
	var b strings.Builder
	fmt.Fprintln(&b, rows[len(rows)-1].stored.DescribeTimeline())
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	format.Row(t, "TAKEN (UTC)", "REVISION", "SIZE", "NAME")
	for _, s := range rows {
		name := s.Name
		if len(s.Notes) > 0 {
			name += " (" + strings.Join(s.Notes, ", ") + ")"
		}
		format.Row(t, s.Time.UTC().Format(time.DateTime), strconv.FormatInt(s.Revision, 10), format.Bytes(s.Size), name)
	}
	t.Flush()
	return b.String()
}
