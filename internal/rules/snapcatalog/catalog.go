package snapcatalog

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Entry is a snapshot in a listing.
type Entry struct {
	Location string   // its path or URL, which is unique
	Timeline Timeline // if it has none, only Cluster is set
	Revision int64
	Time     time.Time // by the clock of the host that saved it
	Origin   joiner.ID // the first cluster of its token, or zero
	// Oldest is the lowest revision that compaction had left, or zero if that is unknown.
	Oldest       int64
	AuthRevision uint64      // of the users and roles, or zero if that is unknown
	AuthChanged  int64       // up to this revision, there may have been other users and roles
	Checkpoints  Checkpoints // only a frequent snapshot has them

	Kind    Kind
	SavedBy joiner.ID      // the member whose host has saved it, or zero
	Etcd    joiner.Version // the oldest version that can have written it, or zero

	Damaged  bool // it has failed its check, so only its checkpoints count
	NoQuorum bool // the member may have lacked the latest writes
	Corrupt  bool // the member had the alarm CORRUPT
	Copied   bool // it was signed for another place, so it may be of another cluster with the same secret
	// Unverified says why the other fields are only claims, or is "". Such a snapshot is never chosen.
	Unverified string
}

// Listing is the content of the places in which snapshots are kept.
type Listing struct {
	Entries []Entry
	// Forks are the timelines that restores have recorded there. They matter until such a timeline has its own snapshot.
	Forks []Timeline
}

// NeedsFork reports whether the restore of a snapshot is worth recording in a store. It is not if the store has nothing of
// that cluster, or only a loose copy of that snapshot.
func (l Listing) NeedsFork(restored Data) bool {
	return slices.ContainsFunc(l.Entries, func(e Entry) bool {
		isLooseCopy := e.Timeline.ID == "" && e.Revision == restored.Revision
		return e.isVerified() && e.Timeline.IsRelated(restored.Timeline) && !isLooseCopy
	})
}

// PassedOver reports whether a restore has replaced the timeline of a snapshot with an older state of it.
func (l Listing) PassedOver(e Entry) bool {
	return slices.ContainsFunc(l.Forks, func(fork Timeline) bool {
		wasReplaced := slices.ContainsFunc(fork.Earlier, func(p Position) bool { return p.Replaced && p.covers(e) })
		return wasReplaced && e.isOn(fork.Base) && e.Revision > fork.Base.Revision
	})
}

// IsFrequent reports whether the snapshot is in a ring.
func (e Entry) IsFrequent() bool { return len(e.Checkpoints) > 0 }

func (e Entry) isVerified() bool { return e.Unverified == "" }
func (e Entry) isSound() bool    { return !e.Corrupt }

func (e Entry) hasSameTimeline(other Entry) bool {
	return e.Timeline.ID == other.Timeline.ID && e.Timeline.Cluster == other.Timeline.Cluster
}

// follows reports whether the revision and the time agree that e is at least as new as another snapshot. A member without
// a quorum can save old data at any time.
func (e Entry) follows(other Entry) bool {
	return e.Revision >= other.Revision && (other.NoQuorum || !e.Time.Before(other.Time))
}

// newestFirst returns the snapshots by descending revision. Among equal revisions, the most reliable comes first, and then
// the latest, because a change of users does not raise the revision.
func newestFirst(entries []Entry) []Entry {
	return slices.SortedStableFunc(slices.Values(entries), func(a, b Entry) int {
		return cmp.Or(cmp.Compare(b.Revision, a.Revision), filter.FalseFirst(!a.isVerified(), !b.isVerified()),
			filter.FalseFirst(a.Corrupt, b.Corrupt), compareUsers(b, a), b.Time.Compare(a.Time),
			filter.FalseFirst(a.Copied, b.Copied), filter.FalseFirst(a.Timeline.ID == "", b.Timeline.ID == ""))
	})
}

// compareUsers orders two snapshots by the age of their users and roles. It returns 0 if either is unknown.
func compareUsers(a, b Entry) int {
	if a.AuthRevision == 0 || b.AuthRevision == 0 {
		return 0
	}
	return cmp.Compare(a.AuthRevision, b.AuthRevision)
}

// heads returns the newest snapshot of each timeline. The snapshots of a cluster that have no timeline may be of several
// histories, so they have a head wherever their times contradict their revisions. The entries must be newest first.
func heads(entries []Entry) (all []Entry) {
	for _, e := range entries {
		precedes := func(head Entry) bool { return head.hasSameTimeline(e) && (e.Timeline.ID != "" || head.follows(e)) }
		if !slices.ContainsFunc(all, precedes) {
			all = append(all, e)
		}
	}
	return all
}

func contains(entries []Entry, e Entry) bool {
	return slices.ContainsFunc(entries, func(other Entry) bool { return other.Location == e.Location })
}
