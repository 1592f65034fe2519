package snapcatalog

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Next returns the snapshot from which to read the changes from a revision onwards, and the last revision to read there.
// Where two timelines have used the same revisions, the later timeline counts, as in Find.
func (l Lineage) Next(revision int64) (best Entry, until int64, found bool) {
	const unlimited int64 = 1<<63 - 1
	limit, bestStart := unlimited, unlimited
	for _, h := range l {
		e, has := h.next(revision)
		start := max(revision, e.Oldest+1) // compaction has also removed the deletions of the revision Oldest
		if has && start < bestStart {
			best = e
			until = min(e.Revision, limit)
			found = true
			limit = start - 1
			bestStart = start
		}
	}

	return best, until, found
}

// Count returns how many snapshots Next needs for the revisions from..to.
func (l Lineage) Count(from, to int64) int {
	_, until, found := l.Next(from)
	if !found || from > to {
		return 0
	}
	return 1 + l.Count(until+1, to)
}

// next returns the first snapshot that reaches a revision, or a later one that has all its changes too, to save downloads.
func (h History) next(revision int64) (best Entry, found bool) {
	for _, e := range h.Entries {
		hasThemToo := e.Oldest != 0 && e.Oldest <= max(best.Oldest, revision-1)
		if e.Revision >= revision && (!found || hasThemToo) {
			best = e
			found = true
		}
	}
	return best, found
}

// Times says when the revisions of a Lineage were written, as far as its checkpoints show.
type Times struct {
	all   Checkpoints
	exact Checkpoints // without those of daily snapshots, which may lack the writes that were made during the save
}

// Times returns the times of all timelines.
func (l Lineage) Times() (t Times) {
	for _, h := range l {
		t.exact, t.all = append(t.exact, h.frequent...), slices.Concat(t.all, h.frequent, h.daily)
	}
	return Times{inOrder(t.all), inOrder(t.exact)}
}

// Bounds returns the times between which a revision was written, rounded outwards to seconds. Each is zero if it is unknown.
func (t Times) Bounds(revision int64) (after, before time.Time) {
	if i := t.exact.countBelow(revision); i > 0 {
		after = t.exact[i-1].Time.Truncate(time.Second)
	}
	if i := t.all.countBelow(revision); i < len(t.all) {
		before = roundUp(t.all[i].Time, time.Second)
	}
	return after, before
}

// StateAt returns what is known about the time at which a revision was current.
func (t Times) StateAt(revision int64) format.State {
	if i := t.all.countBelow(revision); i < len(t.all) {
		return format.State{Revision: revision, Time: t.all[i].Time, IsEarlier: revision < t.all[i].Revision}
	}
	return format.State{Revision: revision, Time: t.all.Last().Time, IsLater: len(t.all) > 0}
}

func (cs Checkpoints) countBelow(revision int64) int {
	i, _ := slices.BinarySearchFunc(cs, revision, func(c Checkpoint, revision int64) int { return cmp.Compare(c.Revision, revision) })
	return i
}

// First returns the first revision that may have been written at or after a moment. It is 0 if that can be any.
func (t Times) First(since Moment) (revision int64) {
	for _, c := range t.all {
		if c.Time.After(since.Time) {
			break
		}
		revision = c.Revision + 1
	}
	return cmp.Or(since.Revision, revision)
}

// Last returns the last revision that may have been written up to a moment. It is 0 if that can be any.
func (t Times) Last(until Moment) (revision int64) {
	if until.Time.IsZero() {
		return until.Revision
	}

	for _, c := range slices.Backward(t.all) {
		if c.Time.Before(until.Time) {
			break
		}
		revision = c.Revision
	}

	// A daily snapshot that ended after the moment may have begun before it.
	i := slices.IndexFunc(t.exact, func(c Checkpoint) bool { return !c.Time.Before(until.Time) })
	if i >= 0 && revision != 0 && t.exact[i].Time.Sub(until.Time) <= snapring.MaxCheckpointAge {
		return max(revision, t.exact[i].Revision)
	}

	return revision
}
