package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// ErrNotCovered means that the snapshots cannot restore a moment.
var ErrNotCovered = errors.New("no snapshot covers")

// Lineage returns the histories that a query means, and the listing that has their snapshots.
func (c Catalog) Lineage(ctx context.Context, q snapcatalog.Query) (snapcatalog.Lineage, Listing, error) {
	l, err := c.ListReadable(ctx)
	if err != nil {
		return nil, l, err
	}

	l = l.WithSubstitutes()
	q.Now = time.Now()
	lineage, choice := snapcatalog.LineageOf(l.ForRules(), q)
	switch {
	case choice.Unclear != "":
		return nil, l, l.errUnclear(choice, "add --timeline=ID, or pass the candidate that you want as the snapshot")
	case !slices.ContainsFunc(l.Snapshots, func(s Stored) bool { return s.Unverified == nil }) || len(lineage) == 0:
		return nil, l, exit.Refused(c.whyNone(l, q.Timeline))
	}

	return lineage, l, nil
}

// find returns the snapshot that contains the moment of a query.
func (l Listing) find(lineage snapcatalog.Lineage, q snapcatalog.Query) (Choice, error) {
	m := q.At
	e, at, found := lineage.Find(m)
	if found {
		s := l.withUsersAt(l.SnapshotOf(e), at)
		c := Choice{Stored: s, At: at, Warnings: s.warnings()}
		c.WithoutChanges = max(s.Changes.After, l.lastWithoutChanges(c))
		if !q.OnlyKeys && !c.NeedsRebuild() { // the changes say themselves whether they have other users
			c.Warnings = append(c.Warnings, l.usersWarnings(lineage, e, at.Revision)...)
		}
		return c, nil
	}

	zone := m.Time.Location()
	err := fmt.Errorf("%w %s", ErrNotCovered, atFlag(m, zone))
	before, after := lineage.Nearest(m)
	if !before.IsLatest() {
		err = fmt.Errorf("%w; the nearest earlier moment is %s", err, atFlag(before, zone))
	}

	if after.IsLatest() {
		err = fmt.Errorf("%w; if etcd has not compacted it yet, a snapshot that you save now may cover it", err)
	} else {
		err = fmt.Errorf("%w; the nearest later moment is %s", err, atFlag(after, zone))
	}

	for _, u := range l.Unusable {
		mayHaveHadIt := u.Revision == 0 || u.Revision >= m.Revision
		if u.Timeline == lineage[0].Timeline.ID && mayHaveHadIt && !u.IsDiscarded() {
			err = fmt.Errorf("%w; %s", err, u)
			break
		}
	}

	if other := l.timelineCovering(m); other != "" {
		err = fmt.Errorf("%w; another timeline, which may be of another cluster, covers it: --timeline=%s", err, other)
	}

	if ignored := l.OfOtherSecret(); ignored != "" {
		err = fmt.Errorf("%w; %s", err, ignored)
	}

	return Choice{}, exit.Refused(err)
}

// withUsersAt returns a substitute that has the users of a moment in the changes, if the chosen snapshot has older ones.
func (l Listing) withUsersAt(chosen Stored, at snapcatalog.Checkpoint) Stored {
	hasOtherUsers := func(s Stored) bool { return Choice{Stored: s, At: at}.changesHaveOtherUsers() }
	i := slices.IndexFunc(l.Snapshots, func(s Stored) bool {
		hasMoment := s.FileRevision() < at.Revision && at.Revision <= s.Revision
		return s.IsSubstitute() && s.isSoundOn(chosen.Timeline.ID) && hasMoment && !hasOtherUsers(s)
	})
	if i < 0 || !hasOtherUsers(chosen) {
		return chosen
	}
	return l.Snapshots[i]
}

// OfOtherSecret says that some snapshots need another secret, as after a rotation, or is "".
func (l Listing) OfOtherSecret() string {
	if i := slices.IndexFunc(l.Snapshots, func(s Stored) bool { return isOfOtherSecret(s.Unverified) }); i >= 0 {
		return "some snapshots were ignored, because " + l.Snapshots[i].Unverified.Error()
	}
	return ""
}

// usersWarnings says so if the users at a revision may differ from those in the snapshot that was chosen for it.
func (l Listing) usersWarnings(lineage snapcatalog.Lineage, chosen snapcatalog.Entry, revision int64) []string {
	timeOf := func(e snapcatalog.Entry) string { return l.SnapshotOf(e).FileTime().Local().Format(format.ZonedTime) }
	text := "etcd's users or roles were changed around that moment, and a full restore takes those of " + timeOf(chosen)
	for _, h := range lineage {
		if other, found := h.WithOtherUsers(chosen, revision); found && h.Timeline.ID == chosen.Timeline.ID {
			return []string{fmt.Sprintf("%s; those of %s are in %s", text, timeOf(other), format.ShellWord(other.Location))}
		}
	}
	if revision <= chosen.AuthChanged {
		return []string{text}
	}
	return nil
}

// timelineCovering helps after a client has deleted all keys, including the one that links the cluster to its snapshots.
func (l Listing) timelineCovering(m snapcatalog.Moment) snapcatalog.TimelineID {
	entries := l.ForRules().Entries
	tried := map[snapcatalog.TimelineID]bool{"": true}
	for _, e := range slices.Backward(entries) {
		if tried[e.Timeline.ID] {
			continue
		}
		tried[e.Timeline.ID] = true
		if _, _, found := (snapcatalog.Lineage{snapcatalog.HistoryOf(entries, e.Timeline)}).Find(m); found {
			return e.Timeline.ID
		}
	}
	return ""
}

// findInOne is like find, for a snapshot that the operator has named. Only its content says which revisions it has.
func findInOne(c Choice, q snapcatalog.Query) (Choice, error) {
	switch m := q.At; {
	case m.IsLatest():
		return c, nil
	case c.Changes.After != 0 && m.Revision > c.Revision:
		return Choice{}, exit.Refused(fmt.Errorf("%s and its changes end at revision %d", c.Location(), c.Revision)).
			WithHintf("to search all snapshots, run the command again with their directory or URL as its last argument")
	case m.Time.IsZero():
		c.At = snapcatalog.Checkpoint{Revision: m.Revision}
		return c, nil
	case c.Time.IsZero():
		return Choice{}, ErrNoTimes
	}
	return Listing{Snapshots: []Stored{c.Stored}}.find(c.Lineage(), q)
}

// Lineage returns the history of this snapshot alone.
func (c Choice) Lineage() snapcatalog.Lineage {
	e := c.Entry()
	e.Unverified, e.Corrupt = "", false // the choice warns about these
	return snapcatalog.Lineage{snapcatalog.HistoryOf([]snapcatalog.Entry{e}, e.Timeline)}
}

// ErrNoTimes is the error for a time in a snapshot without a manifest.
var ErrNoTimes error = exit.Refused(errors.New("this snapshot does not say when its revisions were written: " +
	"pass a revision instead, as shown by elastic-etcd snapshot log"))

// atFlag returns the flag that selects a moment.
func atFlag(m snapcatalog.Moment, zone *time.Location) string {
	if m.Time.IsZero() {
		return "--at=" + strconv.FormatInt(m.Revision, 10)
	}
	return "--at=" + format.ShellWord(m.Time.In(zone).Format(time.RFC3339))
}

// DescribeMoment says which revision was chosen for a moment, and in which time zone that was read.
func (c Choice) DescribeMoment(m snapcatalog.Moment) string {
	text := fmt.Sprintf("using revision %d", c.At.Revision)
	if c.Timeline.ID != "" {
		text += " of timeline " + string(c.Timeline.ID)
	}
	switch {
	case m.Time.IsZero():
		return text
	case c.At.Time.Equal(m.Time):
		return fmt.Sprintf("%s, which was current at %s", text, m.Time.Format(format.ZonedTime))
	}
	return fmt.Sprintf("%s, which was current at %s, the last checkpoint before %s",
		text, c.At.Time.In(m.Time.Location()).Format(time.TimeOnly), m.Time.Format(format.ZonedTime))
}
