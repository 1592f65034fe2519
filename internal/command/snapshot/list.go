package snapshot

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// List is the output of snapshot list.
type List struct {
	Snapshots []Snapshot `json:"snapshots"` // the oldest first
	// Latest is the file that the other commands choose on this machine if the operator names none. If it is nil,
	// Unclear may say why.
	Latest  *string `json:"latest"`
	Unclear string  `json:"unclear,omitempty"`
	// Restores is the state that a restore of Latest, with its changes, would give the cluster.
	Restores *Outcome `json:"restores,omitempty"`
	Omitted  int      `json:"omitted,omitempty"`
	Windows  []Window `json:"windows"`

	now      time.Time
	warnings []string
}

// Outcome is the state of a cluster after a restore.
type Outcome struct {
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time"`
	// OlderUsers is the time of the users and roles, if the cluster has changed them since.
	OlderUsers time.Time `json:"older_users,omitzero"`
	LosesAuth  bool      `json:"loses_auth,omitempty"`

	state format.State
}

func outcomeOf(c backup.Choice) *Outcome {
	state := c.State()
	r := &Outcome{Revision: state.Revision, Time: state.Time.Truncate(time.Second), state: state}
	r.LosesAuth = c.Users.LosesAuth
	if c.Users.AreOlder {
		r.OlderUsers = c.Users.From
	}
	return r
}

// Snapshot is one row of a List or of a Pruning.
type Snapshot struct {
	File     string                  `json:"file"`
	Name     string                  `json:"name"`
	Time     time.Time               `json:"time"`
	Cluster  joiner.ID               `json:"cluster"`
	Timeline *snapcatalog.TimelineID `json:"timeline"`
	Parent   *snapcatalog.TimelineID `json:"parent"`
	Revision int64                   `json:"revision"`
	Size     int64                   `json:"size"`
	Frequent bool                    `json:"frequent"`
	Notes    []string                `json:"notes"`
	// Recipients has the start of each public key for which the file is encrypted, if that is known.
	Recipients []string `json:"recipients,omitempty"`

	// Changes extend the file. The other fields do not include them.
	Changes *Changes `json:"changes,omitempty"`

	stored backup.Stored
}

// Changes are the segments that follow a frequent snapshot.
type Changes struct {
	After int64 `json:"after"` // the revision of the snapshot itself
	// Revision and Time say how far they reach.
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time"`
	Files    int       `json:"files"`
	Size     int64     `json:"size"`
}

// NewList describes a listing.
func NewList(l backup.Listing, q snapcatalog.Query) List {
	// A daily snapshot may stand in for a frequent one that is damaged, so that the segments after it can still be
	// used.
	l = l.WithSubstitutes()
	rules := l.ForRules()
	choice := snapcatalog.Choose(rules, q)
	latest, chosen := choice.Latest()
	r := List{Snapshots: []Snapshot{}, Latest: format.OrNull(latest.Location), Unclear: choice.Unclear, Omitted: l.Omitted}
	r.warnings = choice.Warnings
	if ignored := l.OfOtherSecret(); chosen && ignored != "" {
		r.warnings = append(r.warnings, ignored)
	}
	if chosen {
		c := l.ChoiceOf(latest)
		r.Restores = outcomeOf(c)
		r.warnings = append(r.warnings, c.Users.Warnings()...)
		if l.MayHaveLater(c, q.Timeline) != nil {
			r.warnings = append(r.warnings, fmt.Sprintf("a file that cannot be read may have writes after revision %d, "+
				"so a restore stops unless you name a revision", c.State().Revision))
		}
	}
	r.Windows = []Window{}
	r.now = q.Now
	for _, s := range l.Snapshots {
		if q.Timeline != "" && s.Timeline.ID != q.Timeline && s.Location() != latest.Location {
			continue
		}
		row := rowOf(s)
		switch {
		case chosen && row.File == latest.Location:
			row.Notes = append(row.Notes, "latest")
		case slices.ContainsFunc(choice.Candidates, func(e snapcatalog.Entry) bool { return e.Location == row.File }):
			row.Notes = append(row.Notes, "candidate")
		}
		r.Snapshots = append(r.Snapshots, row)
	}

	slices.SortStableFunc(r.Snapshots, func(a, b Snapshot) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Revision, b.Revision)) })
	for _, rows := range byTimeline(r.Snapshots) {
		r.Windows = append(r.Windows, windowsOf(rules.Entries, rows[0].stored.Entry().Timeline)...)
		r.warnings = append(r.warnings, l.Losses(rows[0].stored.Timeline.ID)...)
	}

	return r
}

func rowOf(s backup.Stored) Snapshot {
	row := Snapshot{
		File:       s.Location(),
		Name:       s.Name,
		Time:       s.FileTime(),
		Cluster:    s.Cluster,
		Revision:   s.FileRevision(),
		Size:       s.Size,
		Frequent:   s.IsFrequent() && !s.IsSubstitute(),
		Timeline:   format.OrNull(s.Timeline.ID),
		Parent:     format.OrNull(s.Timeline.Parent),
		Notes:      format.NotNull(s.Notes()),
		Recipients: s.Recipients,
		stored:     s,
	}
	if s.Changes.After != 0 {
		row.Changes = &Changes{s.Changes.After, s.Revision, s.Time, len(s.Changes.Segments), s.Changes.Size()}
		row.Notes = append(row.Notes, "with changes")
	}
	return row
}

func (l List) isLatest(s Snapshot) bool { return l.Latest != nil && s.File == *l.Latest }

func (l List) notes() (notes []string) {
	if slices.ContainsFunc(l.Snapshots, func(s Snapshot) bool { return s.stored.PassedOver }) {
		notes = append(notes, "A snapshot is passed over if a restore has gone back to an earlier state. To use it anyway, pass its name.")
	}

	for _, warning := range l.warnings {
		notes = append(notes, "Note: "+format.Printable(warning))
	}

	if l.Omitted > 0 {
		notes = append(notes, format.Count(l.Omitted, "older snapshot is", "older snapshots are")+" not shown.")
	}

	switch {
	case l.Unclear != "":
		notes = append(notes, "It is unclear which snapshot is the latest: "+format.Printable(l.Unclear)+".")
	case l.Latest == nil && len(l.Snapshots) > 0:
		notes = append(notes, "No snapshot is verified. To verify them, pass the secret that has signed them as --secret-file.")
	}

	return notes
}

// neededKeys says which private key a restore needs, with one sentence for each change of the recipients.
func neededKeys(rows []Snapshot, zone *time.Location) (sentences []string) {
	encrypted := filter.Keep(rows, func(s Snapshot) bool { return len(s.Recipients) > 0 })
	changes := slices.CompactFunc(encrypted, func(a, b Snapshot) bool { return slices.Equal(a.Recipients, b.Recipients) })
	for _, s := range changes {
		keys := format.Join(s.Recipients, " or ", func(start string) string { return start + "..." })
		sentences = append(sentences, fmt.Sprintf("From %s on, the snapshots need the private key of %s",
			s.Time.In(zone).Format("Jan 02 15:04"), keys))
	}
	return sentences
}

// withoutOlderFrequent keeps a frequent snapshot only if it is the last one, if its changes reach beyond that, or if a restore
// may choose it.
func withoutOlderFrequent(rows []Snapshot) []Snapshot {
	last := rows[len(rows)-1]
	return filter.Keep(rows, func(s Snapshot) bool {
		mayBeChosen := slices.Contains(s.Notes, "latest") || slices.Contains(s.Notes, "candidate")
		reachesFurther := s.stored.Revision > last.stored.Revision
		return !s.Frequent || mayBeChosen || s.File == last.File || reachesFurther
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

// Window is a period in which --at accepts every time.
type Window struct {
	Timeline      snapcatalog.TimelineID `json:"timeline"`
	From          time.Time              `json:"from"`
	Until         time.Time              `json:"until"`
	FromRevision  int64                  `json:"from_revision"`
	UntilRevision int64                  `json:"until_revision"`
}

func windowsOf(entries []snapcatalog.Entry, t snapcatalog.Timeline) (all []Window) {
	for _, w := range snapcatalog.HistoryOf(entries, t).Windows() {
		all = append(all, Window{t.ID, w.From.Time, w.Until.Time, w.From.Revision, w.Until.Revision})
	}
	return all
}

// maxWindows keeps the text short if etcd compacts between any two snapshots.
const maxWindows = 12

// coverage describes the frequent snapshots of a timeline.
type coverage struct {
	heading string
	periods []period
}

// period is one line of a coverage. Its times are in the zone in which --at reads them.
type period struct{ times, revisions, gap string }

func (l List) coverage(rows []Snapshot) coverage {
	var count int
	var size, changes int64
	for _, s := range rows {
		if s.stored.IsFrequent() {
			count++
			size += s.Size
			changes += s.stored.Changes.Size()
		}
	}

	var periods []period
	var previous time.Time
	zone := l.now.Location()
	for _, w := range l.Windows {
		if w.Timeline != rows[0].stored.Timeline.ID {
			continue
		}
		p := period{
			times:     fmt.Sprintf("from %s to %s", w.From.In(zone).Format(time.DateTime), w.Until.In(zone).Format(format.ZonedTime)),
			revisions: fmt.Sprintf(" (revisions %d to %d)", w.FromRevision, w.UntilRevision),
		}
		if len(periods) > 0 {
			p.gap = fmt.Sprintf(", after a gap of %s", w.From.Sub(previous))
		}
		periods = append(periods, p)
		previous = w.Until
	}

	if len(periods) == 0 {
		return coverage{}
	}

	if more := len(periods) - maxWindows; more > 1 {
		periods = slices.Replace(periods, 1, more+1, period{times: fmt.Sprintf("... %d more periods, which -o json lists", more)})
	}

	saved := fmt.Sprintf("%s (%s)", format.Count(count, "frequent snapshot", "frequent snapshots"), format.Bytes(size))
	if changes > 0 {
		saved += fmt.Sprintf(" and the changes (%s)", format.Bytes(changes))
	}
	return coverage{saved + " can restore any moment", periods}
}
