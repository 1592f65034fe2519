package snapcatalog

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// TimelineKey is the etcd key of a cluster's Timeline.
var TimelineKey = records.Timeline.Name

// TimelineID is 16 random hexadecimal digits. It is empty for data whose timeline is unknown.
type TimelineID string

var timelineID = regexp.MustCompile(`^[0-9a-f]{16}$`)

// IsValid reports whether id has the form of an ID.
func (id TimelineID) IsValid() bool { return timelineID.MatchString(string(id)) }

// Timeline is one unbroken history of revisions. A bootstrap, a restore and a recovery each start a new one. The cluster ID
// cannot serve for that, because a recovery keeps it, and a new cluster at the same addresses gets it again.
//
// It is a stored format.
type Timeline struct {
	ID     TimelineID `json:"id"`
	Parent TimelineID `json:"parent,omitempty"`
	// Root is the first ancestor, unless that is the parent. Earlier cannot tell, because it also has replaced clusters.
	Root TimelineID `json:"root,omitempty"`
	// Cluster and Recovery bind the record to its data. Recovery identifies the last recovery, by the plan in the
	// marker that it has left in etcd, or is "". A restore or a recovery by other means, such as etcdutl,
	// carries the key into a new history without replacing it. One of the two then differs from the data.
	Cluster  joiner.ID `json:"cluster"`
	Recovery string    `json:"recovery,omitempty"`
	// Base is the snapshot that a restore started from. It is zero for other timelines.
	Base Position `json:"base,omitzero"`
	// Earlier says how far the related timelines had come when this one started.
	Earlier []Position `json:"earlier,omitempty"`
}

// Position is a revision of a timeline.
type Position struct {
	Timeline TimelineID `json:"timeline,omitempty"`
	Cluster  joiner.ID  `json:"cluster"`
	Revision int64      `json:"revision"`
	// Time is when the position was recorded. It is compared only with snapshots that have no timeline.
	Time time.Time `json:"time,omitzero"`
	// Replaced means that the new timeline has taken the place of this one, so it is not a drill or a copy.
	Replaced bool `json:"replaced,omitempty"`
}

// maxEarlier keeps a manifest below its size limit. A timeline that is forgotten causes a question, not a wrong choice.
const maxEarlier = 40

// ParseTimeline returns the zero Timeline if the value is not a valid record.
func ParseTimeline(value []byte) (t Timeline) {
	const maxSize = 8 << 10
	if len(value) > maxSize || json.Unmarshal(value, &t) != nil || !t.ID.IsValid() {
		return Timeline{}
	}
	return t
}

// Value returns the stored form.
func (t Timeline) Value() []byte {
	value, _ := json.Marshal(t) // cannot fail: it has only strings, numbers and times that were parsed or are current
	return value
}

// Describes reports whether t is the timeline of the data that it was read from.
func (t Timeline) Describes(cluster joiner.ID, recovery string) bool {
	return t.ID != "" && t.Cluster == cluster && t.Recovery == recovery
}

// firstAncestor returns "" for a timeline without a parent.
func (t Timeline) firstAncestor() TimelineID { return cmp.Or(t.Root, t.Parent) }

// HasRootOf reports whether both timelines have grown from the same bootstrap.
func (t Timeline) HasRootOf(other Timeline) bool {
	return t.ID != "" && cmp.Or(t.firstAncestor(), t.ID) == cmp.Or(other.firstAncestor(), other.ID)
}

// Child returns a timeline that descends from t, and is not known to have replaced it. If t is zero, it has no parent.
func (t Timeline) Child(id TimelineID, cluster joiner.ID, recovery string) Timeline {
	child := Timeline{ID: id, Parent: t.ID, Root: t.firstAncestor(), Cluster: cluster, Recovery: recovery}
	child.succeed(t, 0, time.Time{}, false)
	return child
}

// Recovered returns the timeline that a recovery starts from a survivor whose data had reached this revision.
func (t Timeline) Recovered(id TimelineID, plan string, revision int64, now time.Time) Timeline {
	child := Timeline{ID: id, Parent: t.ID, Root: t.firstAncestor(), Cluster: t.Cluster, Recovery: plan}
	child.succeed(t, revision, now, true)
	return child
}

// AfterDeletionOf returns the timeline that a cluster should have if a client may have deleted its key. t is what the
// key says now, and has no ID if the key is missing. The parameter written is the revision at which the key was
// written, and former is the timeline that the same data had before, according to this host's copy.
//
// If the key is missing, former continues. If a host without a copy has already started a new timeline, that stays, and
// becomes the successor of former. Otherwise the result is t, and wasDeleted is false.
func (t Timeline) AfterDeletionOf(former Timeline, written int64) (next Timeline, wasDeleted bool) {
	isOfOtherRecovery := t.Recovery != "" && t.Recovery != former.Recovery
	knowsItsPast := len(t.Earlier) > 0
	switch {
	case former.ID == "" || former.ID == t.ID || isOfOtherRecovery || knowsItsPast:
		return t, false
	case t.ID == "":
		return former, true
	}
	return former.Recovered(t.ID, former.Recovery, written, time.Time{}), true
}

// Data is the timeline and the revision of a database. If the timeline is unknown, at most its Cluster is set.
type Data struct {
	Timeline Timeline
	Revision int64
}

// Restore has the facts from which the timeline of a restored cluster follows.
type Restore struct {
	ID       TimelineID
	Cluster  joiner.ID // the new one
	Snapshot Data
	OldData  Data // of the restoring host, or zero
	// OfToken are clusters of the token that the restore takes over, if it does.
	OfToken []joiner.ID
	// Known is what the operator could have restored instead.
	Known Listing
	Now   time.Time
}

// Timeline returns the timeline of the restored cluster.
func (r Restore) Timeline() Timeline {
	from := r.Snapshot.Timeline
	t := Timeline{ID: r.ID, Parent: from.ID, Root: from.firstAncestor(), Cluster: r.Cluster, Recovery: from.Recovery}
	t.Base = Position{Timeline: from.ID, Cluster: from.Cluster, Revision: r.Snapshot.Revision}
	replaced := append([]joiner.ID{r.OldData.Timeline.Cluster}, r.OfToken...)
	known := []Data{r.Snapshot, r.OldData}
	for _, e := range newestFirst(filter.Keep(r.Known.Entries, Entry.isVerified)) {
		known = append(known, Data{e.Timeline, e.Revision})
		if e.Origin != 0 && slices.Contains(r.OfToken, e.Origin) {
			replaced = append(replaced, e.Timeline.Cluster)
		}
	}

	for _, fork := range r.Known.Forks {
		known = append(known, Data{Timeline: fork})
	}

	for _, d := range known {
		isReplaced := slices.Contains(replaced, d.Timeline.Cluster)
		if isReplaced || d.Timeline.IsRelated(from) {
			t.succeed(d.Timeline, d.Revision, r.Now, isReplaced)
		}
	}

	return t
}

// succeed records that t started after another timeline had reached a revision. If t replaces that timeline, it also
// replaces those that the timeline had replaced.
func (t *Timeline) succeed(other Timeline, revision int64, now time.Time, replaces bool) {
	if other.Cluster == 0 {
		return
	}
	t.addEarlier(Position{other.ID, other.Cluster, revision, now.UTC().Truncate(time.Second), replaces})
	for _, p := range other.Earlier {
		p.Replaced = p.Replaced && replaces
		t.addEarlier(p)
	}
}

func (t *Timeline) addEarlier(p Position) {
	i := slices.IndexFunc(t.Earlier, func(q Position) bool { return q.Timeline == p.Timeline && q.Cluster == p.Cluster })
	if i < 0 {
		t.Earlier = append(t.Earlier, p)[:min(len(t.Earlier)+1, maxEarlier)]
		return
	}
	q := &t.Earlier[i]
	q.Revision = max(q.Revision, p.Revision)
	q.Replaced = q.Replaced || p.Replaced
	if p.Time.After(q.Time) {
		q.Time = p.Time
	}
}

// lineage returns t and all timelines that it knows. Unlike a Lineage, that includes those which are not its ancestors.
func (t Timeline) lineage() []Position {
	return append([]Position{{Timeline: t.ID, Cluster: t.Cluster}}, t.Earlier...)
}

// IsRelated reports whether two timelines have a cluster ID in common. That includes a new cluster at the addresses of an
// old one, because an operator who has bootstrapped by mistake wants the old data back.
func (t Timeline) IsRelated(other Timeline) bool {
	return t.meets(other, func(p, q Position) bool { return p.Cluster != 0 && p.Cluster == q.Cluster })
}

// SharesHistory is stricter than IsRelated: the two have a timeline in common.
func (t Timeline) SharesHistory(other Timeline) bool {
	return t.meets(other, func(p, q Position) bool { return p.Timeline != "" && p.Timeline == q.Timeline })
}

// Continues reports whether t is the other timeline, or has started after it. If either has no ID, only the cluster's ID
// tells, because a member may have gone down before the first backup has started a timeline.
func (t Timeline) Continues(other Timeline) bool {
	return slices.ContainsFunc(t.lineage(), func(p Position) bool {
		hasUnknownID := p.Timeline == "" || other.ID == ""
		return p.Cluster != 0 && p.Cluster == other.Cluster && (hasUnknownID || p.Timeline == other.ID)
	})
}

// HasReplaced reports whether t has taken the place of another timeline.
func (t Timeline) HasReplaced(other TimelineID) bool {
	return other != "" && slices.ContainsFunc(t.Earlier, func(p Position) bool { return p.Timeline == other && p.Replaced })
}

func (t Timeline) meets(other Timeline, same func(p, q Position) bool) bool {
	theirs := other.lineage()
	return slices.ContainsFunc(t.lineage(), func(p Position) bool {
		return slices.ContainsFunc(theirs, func(q Position) bool { return same(p, q) })
	})
}

// isOn reports whether a snapshot may belong to the timeline of p.
func (e Entry) isOn(p Position) bool {
	return e.Timeline.Cluster == p.Cluster && (e.Timeline.ID == "" || e.Timeline.ID == p.Timeline)
}

// covers reports whether a snapshot has nothing that was written after p.
func (p Position) covers(e Entry) bool {
	existed := e.Timeline.ID != "" || !e.Time.After(p.Time)
	return e.isOn(p) && existed && e.Revision <= p.Revision
}

// IsBackedUpBy reports whether a snapshot has the data that this timeline had when the snapshot was saved. A snapshot
// without a timeline has it, unless it may be from an earlier timeline with the same cluster ID.
func (t Timeline) IsBackedUpBy(e Entry) bool {
	if e.Corrupt || e.NoQuorum || e.Timeline.Cluster != t.Cluster {
		return false
	}
	if e.Timeline.ID != "" {
		return e.Timeline.ID == t.ID
	}
	return !slices.ContainsFunc(t.Earlier, func(p Position) bool {
		isLater := !p.Time.IsZero() && e.Time.After(p.Time)
		return p.Cluster == t.Cluster && !isLater
	})
}
