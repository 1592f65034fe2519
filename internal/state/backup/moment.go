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
		return nil, l, c.errUnclear(l, choice, func(e snapcatalog.Entry) []string {
			if e.Timeline.ID == "" {
				return argsOf("", q.At, e.Location)
			}
			return argsOf(e.Timeline.ID, q.At, l.SnapshotOf(e).Store.Location(""))
		})
	case !slices.ContainsFunc(l.Snapshots, func(s Stored) bool { return s.Unverified == nil }) || len(lineage) == 0:
		return nil, l, c.errNone(l, q.Timeline)
	}

	if isGiven := q.Timeline != "" || q.OwnIsRunning; !isGiven {
		if cause := l.mayHaveOtherLineage(lineage); cause != nil {
			line := c.line(argsOf(lineage[0].Timeline.ID, q.At, c.Stores[0].Location("")))
			return nil, l, exit.NotNow(cause).WithHintf("try again later, or make the file readable, "+
				"because it may be of a later timeline. To do without it, run: `%s`", line)
		}
	}

	return lineage, l, nil
}

// choiceAt returns the snapshot that contains a moment.
func (l Listing) choiceAt(lineage snapcatalog.Lineage, m snapcatalog.Moment) (c Choice, found bool) {
	e, at, found := lineage.Find(m)
	if !found {
		return c, false
	}

	c = l.rewound(l.withUsersAt(l.SnapshotOf(e), at), at)
	c.Warnings = c.warnings()
	if !c.NeedsRebuild() { // the changes say themselves whether they have other users
		c.Users.around = l.usersAround(lineage, e, at.Revision)
	}
	return c, true
}

// find is like choiceAt, and says what is there instead.
func (l Listing) find(lineage snapcatalog.Lineage, q snapcatalog.Query) (Choice, error) {
	m := q.At
	if c, found := l.choiceAt(lineage, m); found {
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

	if cause := l.mayHaveMoment(lineage, m, before, q.Timeline); cause != nil {
		return Choice{}, exit.NotNow(fmt.Errorf("%w; a file that cannot be read may cover it: %w", err, cause))
	}

	for _, u := range l.Unusable {
		mayHaveHadIt := u.Revision == 0 || u.Revision >= m.Revision
		if u.Timeline == lineage[0].Timeline.ID && mayHaveHadIt && !u.IsDiscarded() && !IsUnreadable(u.Fault) {
			err = fmt.Errorf("%w; %s", err, u)
			break
		}
	}

	isOwn := func(s Stored) bool { return s.Unverified == nil && s.Timeline.ID == lineage[0].Timeline.ID }
	own := lineage[0].Timeline
	if i := slices.IndexFunc(l.Snapshots, isOwn); i >= 0 {
		own = l.Snapshots[i].Timeline // with its ancestors
	}

	switch other := l.timelineCovering(m); {
	case other.ID == "":
	case other.SharesHistory(own):
		err = fmt.Errorf("%w; another timeline of this cluster's data covers it: --timeline=%s", err, other.ID)
	default:
		err = fmt.Errorf("%w; another timeline, which may be of another cluster, covers it: --timeline=%s", err, other.ID)
	}

	if ignored := l.OfOtherSecret(); ignored != "" {
		err = fmt.Errorf("%w; %s", err, ignored)
	}

	return Choice{}, exit.Refused(err)
}

// OfOtherSecret says that some snapshots need another secret, as after a rotation, or is "".
func (l Listing) OfOtherSecret() string {
	if i := slices.IndexFunc(l.Snapshots, func(s Stored) bool { return isOfOtherSecret(s.Unverified) }); i >= 0 {
		return "some snapshots were ignored, because " + l.Snapshots[i].Unverified.Error()
	}
	return ""
}

// timelineCovering helps after a client has deleted all keys, including the one that links the cluster to its snapshots.
func (l Listing) timelineCovering(m snapcatalog.Moment) snapcatalog.Timeline {
	entries := l.ForRules().Entries
	tried := map[snapcatalog.TimelineID]bool{"": true}
	for _, e := range slices.Backward(entries) {
		if tried[e.Timeline.ID] {
			continue
		}
		tried[e.Timeline.ID] = true
		if _, _, found := (snapcatalog.Lineage{snapcatalog.HistoryOf(entries, e.Timeline)}).Find(m); found {
			return e.Timeline
		}
	}
	return snapcatalog.Timeline{}
}

// findInOne is like find, for a snapshot that the operator has named. Only its content says which revisions it has.
func (c Catalog) findInOne(ctx context.Context, s Stored, q snapcatalog.Query) (choice Choice, err error) {
	if q.Timeline != "" && q.Timeline != s.Timeline.ID {
		return choice, exit.Usagef("--timeline chooses among the snapshots of a directory or a bucket, " +
			"so it cannot be used with a single snapshot that is not of that timeline")
	}

	if latest, is := c.asLatest(ctx, s, q); is {
		return latest, nil
	}

	s, l, unread := c.withItsChanges(ctx, s, q.At.Revision)
	switch m := q.At; {
	case m.IsLatest():
		choice = l.choiceOf(s, s.Revision)
	case m.Revision > s.Revision && unread != nil:
		return choice, exit.NotNow(unread)
	case s.Changes.After != 0 && m.Revision > s.Revision:
		whole, _ := c.around(s)
		return choice, exit.Refused(fmt.Errorf("%s and its changes end at revision %d", s.Location(), s.Revision)).
			WithHintf("to search all snapshots, run: `%s`", c.line(argsOf(s.Timeline.ID, m, whole.Stores[0].Location(""))))
	case m.Time.IsZero():
		choice = l.rewound(s, snapcatalog.Checkpoint{Revision: m.Revision})
	case s.Time.IsZero():
		return choice, ErrNoTimes
	default:
		l = Listing{Snapshots: []Stored{s}, Segments: l.Segments}
		choice, err = l.find(Choice{Stored: s}.Lineage(), q)
	}

	choice.among, choice.Warnings = nil, append(s.warnings(), s.missingChanges(unread)...)
	return choice, err
}

// asLatest returns a daily or manual snapshot with the changes that a listing shows for it, if it is the latest backup.
// Someone who wants only keys from such a file wants them as they were when it was saved.
func (c Catalog) asLatest(ctx context.Context, s Stored, q snapcatalog.Query) (latest Choice, is bool) {
	if s.IsFrequent() || s.Timeline.ID == "" || q.OnlyKeys || !q.At.IsLatest() {
		return latest, false
	}

	latest, err := c.latest(ctx, snapcatalog.Query{Timeline: s.Timeline.ID})
	latest.among = nil
	return latest, err == nil && latest.Location() == s.Location() && latest.NeedsRebuild()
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
	return "--at=" + format.ShellWord(textOf(m, zone))
}

func textOf(m snapcatalog.Moment, zone *time.Location) string {
	if m.Time.IsZero() {
		return strconv.FormatInt(m.Revision, 10)
	}
	return m.Time.In(zone).Format(time.RFC3339)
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
