package catalog

import (
	"cmp"
	"slices"
	"time"
)

// maxCheckpointAge is how long after a checkpoint a time still maps to it. That bridges the takeover by another member.
const maxCheckpointAge = 150 * time.Second

// History is what the snapshots of one timeline can restore.
type History struct {
	Timeline Timeline
	// Entries are its verified snapshots from sound members, by rising revision.
	Entries []Entry
	// The time of a daily snapshot is the end of a save that may have taken minutes, so it is kept apart from the exact
	// checkpoints of the frequent ones.
	frequent, daily Checkpoints
}

// HistoryOf returns the history of a timeline. If that has no ID, it is that of its cluster's snapshots without a timeline.
func HistoryOf(entries []Entry, t Timeline) History {
	h := History{Timeline: t}
	for _, e := range newestFirst(entries) {
		if !e.isVerified() || !e.isSound() || !e.hasSameTimeline(Entry{Timeline: t}) {
			continue
		}
		h.frequent = append(h.frequent, e.Checkpoints...)
		if !e.IsFrequent() {
			h.daily = append(h.daily, Checkpoint{e.Time.Add(time.Second), e.Revision}) // its time was rounded down
		}
		if !e.Damaged {
			h.Entries = append(h.Entries, e)
		}
	}
	slices.SortStableFunc(h.Entries, func(a, b Entry) int { return cmp.Compare(a.Revision, b.Revision) })
	h.frequent, h.daily = inOrder(h.frequent), inOrder(h.daily)
	return h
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

// Containing returns the earliest snapshot that has a revision, because its users and leases are closest to it. Compaction
// only advances, so no later snapshot can have a revision that this one has lost.
func (h History) Containing(revision int64) (e Entry, found bool) {
	i, _ := slices.BinarySearchFunc(h.Entries, revision, func(e Entry, revision int64) int { return cmp.Compare(e.Revision, revision) })
	for _, e := range h.Entries[i:] {
		if e.Oldest <= revision {
			return e, true
		}
		if e.Revision > h.Entries[i].Revision {
			break
		}
	}
	return e, false
}

// At returns the last checkpoint that is not later than t, unless it is too old to stand for t.
func (h History) At(t time.Time) (c Checkpoint, found bool) {
	c = h.frequent.at(t)
	if daily := h.daily.at(t); daily.Revision > c.Revision {
		c = daily
	}
	return c, c.Revision != 0
}

// at prefers the lowest revision if a clock that was set back has shown t twice. If nothing was written between two
// checkpoints, the result has the time t.
func (all Checkpoints) at(t time.Time) Checkpoint {
	for i, c := range all {
		next := all[min(i+1, len(all)-1)]
		isPassed := next != c && !next.Time.Before(c.Time) && !next.Time.After(t)
		switch {
		case c.Time.After(t) || isPassed:
		case next.Revision == c.Revision && next.Time.After(t):
			return Checkpoint{t, c.Revision}
		case t.Sub(c.Time) <= maxCheckpointAge:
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
		isClose := c.Revision == previous.Revision || c.Time.Sub(previous.Time).Abs() <= maxCheckpointAge
		if !isClose || !h.hasAllBetween(previous.Revision, c.Revision) {
			windows = append(windows, Window{From: typed})
		}
		windows[len(windows)-1].Until, previous = typed, c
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
