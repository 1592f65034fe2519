package snapshot

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Checked is the result of snapshot check.
type Checked struct{ snapfile.Snapshot }

// Draw implements screen.Drawer.
func (c Checked) Draw(p *screen.Page) {
	p.Styled(screen.Good, "The snapshot is complete")
	c.drawContents(p)
}

func (c Checked) drawContents(p *screen.Page) {
	if c.File != "-" {
		p.Verbatim(format.Printable(c.File)) // a line break in a name must not forge a line
	}

	var cluster string
	if c.Cluster != nil {
		cluster = c.Cluster.String()
	}

	var names []string
	for _, m := range c.Members {
		names = append(names, cmp.Or(m.Name, m.ID.String()))
	}

	slices.Sort(names)

	facts := []screen.Fact{
		{Name: "Keys from", Value: c.State.When(time.Now())},
		{Name: "Revision", Value: c.DescribeRevision()},
		{Name: "Size", Value: c.DescribeSize()},
		{Name: "Cluster", Value: cluster},
		{Name: "Members", Value: strings.Join(names, ", ")},
		{Name: "etcd", Value: fmt.Sprintf("%s or later", c.Etcd)},
	}
	p.Details(func() { facts = append(facts, c.exactFacts()...) })

	p.Gap()
	p.Facts(facts...)

	p.Gap()
	if c.Etcd.HasV2() {
		p.Labeled(screen.Bold, "note:", snapfile.LacksV2)
	}
}

func (c Checked) exactFacts() (facts []screen.Fact) {
	if c.Time != nil {
		facts = append(facts, screen.Fact{Name: "Taken", Value: c.Time.Format(time.RFC3339)})
	}
	for _, m := range c.Members {
		member := fmt.Sprintf("%s %s %s", m.ID, m.Name, strings.Join(m.PeerURLs, ","))
		facts = append(facts, screen.Fact{Name: "Member", Value: member})
	}
	return facts
}

// Draw implements screen.Drawer.
func (r WriteResult) Draw(p *screen.Page) {
	Checked{r.Snapshot}.Draw(p)
	p.Gap()
	p.Verbatim(fmt.Sprintf("Wrote %s (%s)", format.Printable(r.Written.File), format.Bytes(r.Written.Size)))
}

// Draw implements screen.Drawer.
func (result DrillResult) Draw(p *screen.Page) {
	r := result.Restore
	keys := format.Count(uint64(r.Keys), "key", "keys")
	p.Styled(screen.Good, fmt.Sprintf("The snapshot can be restored: etcd %s served %s after %.1f s", r.Etcd, keys, r.Seconds))
	Checked{result.Snapshot}.drawContents(p)

	for _, alarm := range r.Alarms {
		p.Warning(advice.Warning{Text: "the cluster had the alarm " + alarm + " when the snapshot was taken"})
	}

	if r.Endpoint != "" {
		p.Gap()
		p.Text(whileServing)
		p.Command(result.listCommand())
	}
}

// Draw implements screen.Drawer.
func (l List) Draw(p *screen.Page) {
	p.Styled(screen.Bold, l.verdict())

	for _, rows := range byTimeline(l.Snapshots) {
		shown, heading := l.asRestored(withoutOlderFrequent(rows)), "TAKEN"
		if slices.ContainsFunc(shown, func(s Snapshot) bool { return s.Changes != nil }) {
			heading = "UP TO"
		}
		drawTimeline(p, shown, heading, l.now.Location())

		covered := l.coverage(rows)
		p.Text(covered.heading)
		for _, period := range covered.periods {
			text := period.times
			p.Details(func() { text += period.revisions })
			p.Indent(func() { p.Text(text + period.gap) })
		}
		for _, sentence := range neededKeys(rows, l.now.Location()) {
			p.Text(sentence)
		}
	}

	for _, note := range l.notes() {
		p.Gap()
		p.Styled(screen.Caution, note)
	}
}

// verdict has no count, because the tables omit most frequent snapshots.
func (l List) verdict() string {
	if len(l.Snapshots) == 0 {
		return "" // the command has said why
	}

	if l.Restores == nil {
		return "A restore would choose none of these snapshots by itself"
	}
	return "The latest snapshot is from " + l.Restores.state.When(l.now)
}

// asRestored gives each row the time and the revision that its changes reach, and sorts the rows by those.
func (l List) asRestored(rows []Snapshot) []Snapshot {
	for i, s := range rows {
		switch {
		case l.isLatest(s) && l.Restores != nil:
			rows[i].Time, rows[i].Revision = l.Restores.Time, l.Restores.Revision
		case s.Changes != nil:
			rows[i].Time, rows[i].Revision = s.Changes.Time, s.Changes.Revision
		}
	}
	slices.SortStableFunc(rows, func(a, b Snapshot) int { return a.Time.Compare(b.Time) })
	return rows
}

func drawTimeline(p *screen.Page, rows []Snapshot, timeHeading string, zone *time.Location) {
	table := screen.Table{Columns: []screen.Column{
		{Heading: timeHeading},
		{Heading: "SIZE", IsOptional: true}, {Heading: "REVISION", IsOptional: true},
		{Heading: "SAVED (UTC)", IsDetail: true}, {Heading: "FILE'S REVISION", IsDetail: true},
		{Heading: "NAME"}, {Heading: "NOTE", IsOptional: true},
	}}
	for _, s := range rows {
		notes := screen.Cell{Text: strings.Join(s.Notes, ", ")}
		if slices.ContainsFunc(s.Notes, func(note string) bool { return note != "latest" }) {
			notes.Style = screen.Caution
		}
		taken := s.Time.In(zone).Format("Jan 02 15:04") // the name has the year

		// With its changes, or after a restore that went back, a row reaches another revision than its file.
		var ofFile string
		if revision := s.stored.FileRevision(); revision != s.Revision {
			ofFile = strconv.FormatInt(revision, 10)
		}

		table.Rows = append(table.Rows, []screen.Cell{
			{Text: taken}, {Text: format.Bytes(s.Size)}, {Text: strconv.FormatInt(s.Revision, 10)},
			{Text: s.stored.FileTime().UTC().Format(time.DateTime)}, {Text: ofFile},
			{Text: s.Name}, notes,
		})
	}

	p.Gap()
	p.Text(rows[len(rows)-1].stored.DescribeTimeline())
	p.Table(table)
	p.Gap()
}

// Draw shows the plan. Its summary comes last, so that a long list does not separate it from the question.
func (p Pruning) Draw(page *screen.Page) {
	for _, rows := range byTimeline(p.Snapshots) {
		drawTimeline(page, rows, "TAKEN", p.now.Location())
	}
	for _, line := range p.summary() {
		page.Text(line)
	}
}

// DrawDone shows the result of Delete.
func (p Pruning) DrawDone(page *screen.Page) {
	deleted := format.Count(len(p.Snapshots), "snapshot", "snapshots")
	page.Styled(screen.Good, fmt.Sprintf("Deleted %s (%s), and kept %d", deleted, format.Bytes(p.Size), p.Kept))
}
