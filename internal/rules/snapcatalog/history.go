package snapcatalog

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// History is what the snapshots of one timeline can restore.
type History struct {
	Timeline Timeline
	// Entries are its verified snapshots from sound members, by rising revision, and then by that of their users.
	Entries []Entry
	// The time of a daily snapshot is the end of a save that may have taken minutes, so it is kept apart from the exact
	// checkpoints of the frequent ones.
	frequent, daily Checkpoints
	// ends are the times of the restores and recoveries that have replaced the timeline. Only a Lineage has them.
	ends []time.Time
}

// HistoryOf returns the history of a timeline. If that has no ID, it is that of its cluster's snapshots without a timeline.
func HistoryOf(entries []Entry, t Timeline) History {
	h := History{Timeline: t}
	for _, e := range newestFirst(entries) {
		if !e.isVerified() || !e.isSound() || !e.hasSameTimeline(Entry{Timeline: t}) {
			continue
		}
		h.frequent = append(h.frequent, e.Checkpoints.withoutBackdated()...)
		if !e.IsFrequent() {
			h.daily = append(h.daily, Checkpoint{e.Time.Add(time.Second), e.Revision}) // its time was rounded down
		}
		if !e.Damaged {
			h.Entries = append(h.Entries, e)
		}
	}

	slices.SortStableFunc(h.Entries, func(a, b Entry) int { return cmp.Or(cmp.Compare(a.Revision, b.Revision), compareUsers(a, b)) })
	h.frequent = inOrder(h.frequent).plausibleAmong(entries, h.head())
	h.daily = inOrder(filter.Keep(h.daily, h.frequent.agreeWith)).plausible(snapring.MaxCheckpointAge)
	return h
}

func (h History) head() (newest Entry) {
	if len(h.Entries) == 0 {
		return newest
	}
	return h.Entries[len(h.Entries)-1]
}

func inOrder(all Checkpoints) Checkpoints {
	slices.SortFunc(all, func(a, b Checkpoint) int { return cmp.Or(cmp.Compare(a.Revision, b.Revision), a.Time.Compare(b.Time)) })
	return slices.Compact(all)
}

// start returns the time of the first checkpoint, or zero if there is none.
func (h History) start() (t time.Time) {
	for _, all := range []Checkpoints{h.frequent, h.daily} {
		if len(all) > 0 && (t.IsZero() || all[0].Time.Before(t)) {
			t = all[0].Time
		}
	}
	return t
}

// Containing returns the earliest snapshot that has a revision, because its users and leases are closest to it. With
// its changes, a snapshot may reach further back than an earlier one.
func (h History) Containing(revision int64) (e Entry, found bool) {
	i, _ := slices.BinarySearchFunc(h.Entries, revision, func(e Entry, revision int64) int { return cmp.Compare(e.Revision, revision) })
	for _, e := range h.Entries[i:] {
		if e.Oldest <= revision {
			return e, true
		}
	}
	return e, false
}

// snapshotAt is like Containing. If users were changed at that revision, it takes the last snapshot before the time t.
func (h History) snapshotAt(revision int64, t time.Time) (best Entry, found bool) {
	best, found = h.Containing(revision)
	for _, e := range h.Entries {
		isCandidate := e.Revision == revision && e.Oldest <= revision && e.Time.Before(t)
		if isCandidate && compareUsers(e, best) > 0 {
			best = e
		}
	}
	return best, found
}

// WithOtherUsers returns a snapshot whose users may be those at a revision, and differ from those of the chosen one.
func (h History) WithOtherUsers(chosen Entry, revision int64) (other Entry, found bool) {
	var previous Entry
	for _, e := range h.Entries {
		hadItsUsersByThen := e.AuthChanged != 0 && e.AuthChanged <= revision && e.Revision >= revision
		switch {
		case (e.Revision == revision || hadItsUsersByThen) && compareUsers(e, chosen) != 0:
			return e, true
		case e.Revision <= revision:
			previous = e
		}
	}
	return previous, compareUsers(previous, chosen) != 0
}

// At returns the last checkpoint that is not later than t, unless it is too old to stand for t, or a restore lies between the two.
func (h History) At(t time.Time) (c Checkpoint, found bool) {
	c = h.frequent.at(t)
	if daily := h.daily.at(t); daily.Revision > c.Revision {
		c = daily
	}
	hasEndedSince := slices.ContainsFunc(h.ends, func(end time.Time) bool { return end.After(c.Time) && !end.After(t) })
	isRoundedUp := t.Sub(c.Time) < time.Second // as at the end of a Window
	return c, c.Revision != 0 && (isRoundedUp || !hasEndedSince)
}

// at returns a checkpoint with the time t if nothing was written between the two around t.
func (cs Checkpoints) at(t time.Time) Checkpoint {
	for i, c := range cs {
		next := cs[min(i+1, len(cs)-1)]
		isPassed := next != c && !next.Time.Before(c.Time) && !next.Time.After(t)
		switch {
		case c.Time.After(t) || isPassed:
		case next.Revision == c.Revision && next.Time.After(t):
			return Checkpoint{t, c.Revision}
		case t.Sub(c.Time) <= snapring.MaxCheckpointAge:
			return c
		}
	}
	return Checkpoint{}
}

// Checkpoints returns the exact checkpoints, which the caller must not change.
func (h History) Checkpoints() Checkpoints { return h.frequent }

// Window is a period in which every moment can be restored. Its times are rounded up to seconds, so that they can be typed.
type Window struct{ From, Until Checkpoint }

// Windows returns the periods that the frequent snapshots cover.
func (h History) Windows() []Window { return h.windowsOf(h.frequent) }

func (h History) windowsOf(all Checkpoints) (windows []Window) {
	var previous Checkpoint // zero after a gap
	for _, c := range all {
		if _, isKept := h.Containing(c.Revision); !isKept {
			previous = Checkpoint{}
			continue
		}
		typed := Checkpoint{roundUp(c.Time, time.Second), c.Revision}
		if !c.continues(previous) || !h.hasAllBetween(previous.Revision, c.Revision) {
			windows = append(windows, Window{From: typed})
		}
		windows[len(windows)-1].Until = typed
		previous = c
	}

	return windows
}

// hasAllBetween is false if etcd has compacted a revision between two others before a snapshot had it.
func (h History) hasAllBetween(from, until int64) bool {
	for from < until {
		e, found := h.Containing(from + 1)
		if !found {
			return false
		}
		from = e.Revision
	}
	return true
}
