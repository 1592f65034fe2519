package snapcatalog

import (
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Query is what is known besides the listing.
type Query struct {
	Own      Timeline   // of the data that the restoring host has, or zero
	Timeline TimelineID // the operator's choice, or ""
	Now      time.Time

	At Moment
	// OwnIsRunning means that Own is the timeline of a running cluster, which no other can have replaced.
	OwnIsRunning bool
	// OnlyKeys means that the snapshot's users and roles will not be used.
	OnlyKeys bool
	// KeepsUsers means that those of the latest backup will be used.
	KeepsUsers bool
}

// Choice is the latest snapshot, or a question for the operator.
type Choice struct {
	// Candidates has exactly one snapshot if Unclear is "", or none if no snapshot is verified. If the last restore
	// started from an earlier revision of a snapshot, the candidate has that revision.
	Candidates []Entry
	Unclear    string
	// Restored is the timeline of the last restore, if the only doubt is that its snapshot is in another place.
	Restored Timeline
	// Warnings name the snapshots that seem newer than the chosen one.
	Warnings []string
}

// Latest returns the chosen snapshot, if there is one.
func (c Choice) Latest() (e Entry, chosen bool) {
	if c.Unclear != "" || len(c.Candidates) == 0 {
		return e, false
	}
	return c.Candidates[0], true
}

// Successor returns the timeline that has the latest users and settings of a given one: the newest candidate that descends
// from it, unless the given timeline has saved more since, as it does beside a drill. Otherwise it returns the given one.
func (c Choice) Successor(of TimelineID) TimelineID {
	own := filter.Keep(c.Candidates, func(e Entry) bool { return e.Timeline.ID == of })
	for _, e := range newestFirst(c.Candidates) {
		continuesIt := func(p Position) bool { return p.Timeline == of && len(filter.Drop(own, p.covers)) == 0 }
		if slices.ContainsFunc(e.Timeline.Earlier, continuesIt) {
			return e.Timeline.ID
		}
	}
	return of
}

// Choose finds the latest snapshot, for all commands.
//
// For a running cluster, it takes the snapshots of that cluster's own timeline, even if there are others. For a full
// restore, where etcd is stopped, the same listing may be unclear, because the operator may have stopped a cluster that
// was bootstrapped by mistake, to get the earlier data back.
func Choose(l Listing, q Query) Choice {
	c := q.choose(l)
	latest, chosen := c.Latest()
	isOwn := chosen && q.Own.IsBackedUpBy(latest)
	mayTakeOwn := q.OwnIsRunning && q.Own.ID != "" && q.Timeline == ""
	if isOwn || !mayTakeOwn {
		return c
	}

	q.Timeline = q.Own.ID
	own := q.choose(l)

	// Until its first snapshot, a recovered cluster has those of the timeline that it continues.
	isRecovered := q.Own.Recovery != "" && q.Own.Parent != "" && q.Own.Base.Revision == 0
	if isRecovered && !chosen && len(own.Candidates) == 0 {
		q.Timeline = q.Own.Parent
		own = q.choose(l)
	}

	if len(own.Candidates) == 0 || (chosen && contains(own.Candidates, latest)) {
		return c
	}

	own.Warnings = append(own.Warnings, fmt.Sprintf("using the timeline of the running cluster. There are other snapshots too, "+
		"so a full restore of this one needs --timeline=%s", q.Timeline))
	return own
}

func (q Query) choose(l Listing) Choice {
	all := newestFirst(filter.Keep(l.Entries, func(e Entry) bool { return !e.Damaged }))
	if q.Timeline != "" {
		all = ofTimeline(all, q.Timeline)
		l.Forks = nil
		q.Own = Timeline{}
	}

	c := q.chooseAmong(filter.Keep(all, Entry.isVerified), l.Forks)
	latest, chosen := c.Latest()
	if !chosen {
		return c
	}

	// After a rotation, the operator's secret may not be the one that has signed the newest snapshots.
	claimed := filter.Keep(all, func(e Entry) bool { return e.isVerified() || e.Timeline.SharesHistory(latest.Timeline) })
	for _, e := range q.chooseAmong(claimed, l.Forks).Candidates {
		if !e.isVerified() {
			return Choice{Candidates: c.Candidates, Unclear: "another snapshot may be newer, but " + e.Unverified}
		}
	}

	c.Warnings = warningsAbout(latest, all)
	return c
}

// ofTimeline returns the snapshots of a timeline, and the later ones of hosts whose release names no timeline, unless
// another timeline has had the same cluster ID since. The entries must be newest first.
func ofTimeline(entries []Entry, id TimelineID) []Entry {
	i := slices.IndexFunc(entries, func(e Entry) bool { return e.Timeline.ID == id })
	if i < 0 {
		return nil
	}
	head := entries[i]
	isLater := func(e Entry) bool { return e.Timeline.Cluster == head.Timeline.Cluster && !e.Time.Before(head.Time) }
	isLastOfCluster := !slices.ContainsFunc(entries, func(e Entry) bool { return isLater(e) && e.Timeline.ID != "" && e.Timeline.ID != id })
	return filter.Keep(entries, func(e Entry) bool {
		continuesIt := isLastOfCluster && isLater(e) && e.Revision > head.Revision
		return e.Timeline.ID == id || continuesIt
	})
}

// chooseAmong treats all entries as verified. They must be newest first.
func (q Query) chooseAmong(entries []Entry, forks []Timeline) Choice {
	if len(entries) == 0 {
		return Choice{}
	}

	if q.Own.Cluster != 0 {
		if !slices.ContainsFunc(entries, q.isRelated) {
			return Choice{Candidates: heads(entries), Unclear: fmt.Sprintf("no snapshot is of cluster %s, whose data this host has", q.Own.Cluster)}
		}
		// A snapshot without a timeline does not name its ancestors, so it cannot be ruled out.
		entries = filter.Keep(entries, func(e Entry) bool { return e.Timeline.ID == "" || q.isRelated(e) })
		forks = append(filter.Keep(forks, q.Own.IsRelated), q.Own)
	}

	candidates, withoutBase := q.withForks(q.currentHeads(entries), entries, forks)
	switch {
	case len(withoutBase) > 0 || len(candidates) == 0:
		c := Choice{Unclear: "the cluster was restored from a snapshot that is not among them"}
		c.Candidates = headsAroundForks(entries, withoutBase)
		if len(withoutBase) > 0 && len(candidates) == 0 {
			c.Restored = withoutBase[0]
		}
		return c
	case len(candidates) > 1 && candidates[0].hasSameTimeline(candidates[1]) && candidates[0].Timeline.ID == "":
		return Choice{Candidates: candidates, Unclear: "a later snapshot has a lower revision, so the clock may have been wrong, or the cluster was set up again"}
	case len(candidates) > 1:
		return Choice{Candidates: candidates, Unclear: "there are several timelines, as after a drill, a restore on new hosts, " +
			"a recovery from a member that lacked the last saved writes, or with several clusters"}
	case candidates[0].Corrupt:
		sound := heads(filter.Keep(filter.Keep(entries, Entry.isSound), candidates[0].hasSameTimeline))
		return Choice{Candidates: append(sound, candidates...), Unclear: "the newest snapshot is from a member that had the alarm CORRUPT"}
	case candidates[0].Copied && q.Timeline == "":
		return Choice{Candidates: candidates, Unclear: "the newest snapshot was signed for another bucket or directory, as in a replica"}
	}

	return Choice{Candidates: candidates}
}

// headsAroundForks returns the newest snapshots that no restore has passed over, and then the other heads. Those alone
// would offer only the data that the operator wanted to get rid of.
func headsAroundForks(entries []Entry, forks []Timeline) []Entry {
	kept := heads(filter.Drop(entries, Listing{Forks: forks}.PassedOver))
	return append(kept, filter.Drop(heads(entries), func(e Entry) bool { return contains(kept, e) })...)
}

func (q Query) isRelated(e Entry) bool { return e.Timeline.IsRelated(q.Own) }

// currentHeads returns the heads that no other head has made obsolete.
func (q Query) currentHeads(entries []Entry) (current []Entry) {
	all := heads(entries)
	for i, e := range all {
		isReplaced := slices.ContainsFunc(all, func(by Entry) bool { return q.hasReplaced(by.Timeline, e) })
		isContinued := slices.ContainsFunc(all[:i], func(by Entry) bool { return q.continues(by, e, entries) })
		if !isReplaced && !isContinued {
			current = append(current, e)
		}
	}
	return current
}

// hasReplaced reports whether t took the place of a snapshot's timeline, and the snapshot has nothing that was written
// after that. The timeline of this host's own data counts as having replaced all that it knows, because it is in use,
// even if its restore could not tell that from a drill.
func (q Query) hasReplaced(t Timeline, e Entry) bool {
	return slices.ContainsFunc(t.Earlier, func(p Position) bool { return (p.Replaced || t.ID == q.Own.ID) && p.covers(e) })
}

// continues orders two heads of which at least one has no timeline. It reports whether next seems to continue the history
// of e: in the same cluster, or after a restore by a release that knew no timelines.
func (q Query) continues(next, e Entry, entries []Entry) bool {
	bothHaveTimelines := next.Timeline.ID != "" && e.Timeline.ID != ""
	if bothHaveTimelines || !next.follows(e) {
		return false
	}

	if next.Timeline.Cluster == e.Timeline.Cluster {
		return true
	}

	ofCluster := filter.Keep(entries, func(other Entry) bool { return other.Timeline.Cluster == next.Timeline.Cluster })
	ranSideBySide := slices.ContainsFunc(ofCluster, func(other Entry) bool { return !other.follows(e) })
	knowsItsOrigin := slices.ContainsFunc(ofCluster, func(other Entry) bool { return other.Timeline.Base.Revision != 0 })
	mayBeNeighbour := q.isRelated(e) && !q.isRelated(next)
	mayBeSuccessor := e.Timeline.ID == "" && !ranSideBySide && !knowsItsOrigin && !mayBeNeighbour
	return mayBeSuccessor && !next.Time.After(q.Now)
}

// withForks applies the restores whose timelines have no snapshot yet. The newest data of such a timeline is the snapshot
// that it started from, and not one that the operator passed over.
func (q Query) withForks(current, entries []Entry, forks []Timeline) (candidates []Entry, withoutBase []Timeline) {
	forks = filter.Keep(forks, func(fork Timeline) bool { return isPending(fork, current, entries) })
	isReplaced := func(e Entry) bool {
		return slices.ContainsFunc(forks, func(by Timeline) bool { return q.hasReplaced(by, e) })
	}

	candidates = filter.Drop(current, isReplaced)
	for _, fork := range forks {
		base, found := baseOf(fork, entries)
		switch {
		case isReplaced(Entry{Timeline: fork}):
			// A later restore has replaced this one before it saved a snapshot.
		case !found:
			withoutBase = append(withoutBase, fork)
		case !contains(candidates, base):
			candidates = append(candidates, base)
		}
	}

	return candidates, withoutBase
}

// baseOf returns the snapshot that a restore started from, or one that can be rewound to the same revision.
func baseOf(fork Timeline, entries []Entry) (base Entry, found bool) {
	revision := fork.Base.Revision
	if i := slices.IndexFunc(entries, func(e Entry) bool { return e.isOn(fork.Base) && e.Revision == revision }); i >= 0 {
		return entries[i], true
	}
	base, found = HistoryOf(entries, Timeline{ID: fork.Base.Timeline, Cluster: fork.Base.Cluster}).Containing(revision)
	base.Revision = revision
	return base, found && base.Oldest != 0
}

// isPending reports whether a restore is the last thing that is known to have happened to its data. It is not if its
// own timeline has a snapshot, or if a related timeline has saved one since. A timeline that the restore has replaced
// does not count for that, because its members should have been stopped.
func isPending(fork Timeline, current, entries []Entry) bool {
	hasSnapshot := slices.ContainsFunc(entries, func(e Entry) bool { return e.Timeline.ID == fork.ID })
	related := filter.Keep(current, func(e Entry) bool { return e.Timeline.IsRelated(fork) })
	isNews := func(e Entry) bool {
		return !slices.ContainsFunc(fork.Earlier, func(p Position) bool { return p.covers(e) || (p.Replaced && e.isOn(p)) })
	}
	isRestore := fork.Base.Revision != 0
	return isRestore && !hasSnapshot && len(related) > 0 && !slices.ContainsFunc(related, isNews)
}

// warningsAbout explains why the snapshots that seem newer than the chosen one were not chosen.
func warningsAbout(latest Entry, all []Entry) (warnings []string) {
	if i := slices.IndexFunc(all, func(e Entry) bool { return !e.isVerified() && e.Revision > latest.Revision }); i >= 0 {
		warnings = append(warnings, fmt.Sprintf("a snapshot that claims a higher revision than %d is ignored, because %s", latest.Revision, all[i].Unverified))
	}

	seemsNewer := func(e Entry) bool { return e.isVerified() && e.isSound() && !e.NoQuorum && e.Time.After(latest.Time) }
	for _, e := range heads(filter.Keep(all, seemsNewer)) {
		why := "it is of another timeline"
		switch {
		case e.hasSameTimeline(latest) && e.Revision > latest.Revision:
			why = "the last restore passed it over"
		case e.hasSameTimeline(latest) && latest.IsFrequent(): // it was taken while the other one was being saved
			continue
		case e.hasSameTimeline(latest):
			why = "it has a lower revision, so a clock may have been wrong"
		}
		warnings = append(warnings, fmt.Sprintf("%s has a later time, but is ignored, because %s", e.Location, why))
	}

	return warnings
}

// Advances reports whether a snapshot has later data of the cluster of another. A timeline is later than those that it
// knows, even if its revisions are lower.
func (e Entry) Advances(other Entry) bool {
	switch {
	case !e.Timeline.IsRelated(other.Timeline) || other.Timeline.knows(e.Timeline):
		return false
	case e.Timeline.knows(other.Timeline):
		return true
	}
	return e.Revision > other.Revision
}

// knows reports whether another timeline existed when t started.
func (t Timeline) knows(other Timeline) bool {
	return other.ID != "" && slices.ContainsFunc(t.Earlier, func(p Position) bool { return p.Timeline == other.ID })
}
