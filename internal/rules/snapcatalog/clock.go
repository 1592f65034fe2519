package snapcatalog

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Times rise with revisions, so a checkpoint that is earlier than its predecessor proves that a clock was wrong. The rules in
// this file drop the checkpoints that may be wrong. Their moments become a gap, and can still be restored by their revisions.

// maxEpisode is how long a clock may have been wrong for its readings to count as outliers. Beyond that, the jump that seems
// to match is more likely an outage.
const maxEpisode = 24 * time.Hour

// withoutBackdated drops the readings that are earlier than the first one of their revision. It needs the order in which they
// were recorded, because after sorting, they would claim that the revision was written earlier than it was.
func (cs Checkpoints) withoutBackdated() Checkpoints {
	return filter.Keep(cs, func(c Checkpoint) bool { return !c.Time.Before(cs[cs.countBelow(c.Revision)].Time) })
}

// plausible returns the checkpoints that the others do not contradict by more than a tolerance.
func (cs Checkpoints) plausible(tolerance time.Duration) Checkpoints {
	cs = slices.Clone(cs)
	for i := 1; i < len(cs); i++ {
		if cs[i-1].Time.Sub(cs[i].Time) <= tolerance {
			continue
		}
		if from, to := cs.outliersAround(i); from < to {
			cs = slices.Delete(cs, from, to)
			i = max(from-1, 0)
		}
	}
	return cs.withoutOverlaps(tolerance)
}

// outliersAround explains the step back before all[i] by a jump ahead, and returns the range between the two. In
// 10:00, 11:01, 11:02, 10:03, the clock was ahead for two readings. If there is such a jump on both sides, as in an idle
// cluster, it blames both, unless one is much nearer.
func (cs Checkpoints) outliersAround(i int) (from, to int) {
	ahead := cs.episode(i-1, -1)
	behind := cs.episode(i, 1)
	switch {
	case ahead > 0 && behind > 4*ahead:
		behind = 0
	case behind > 0 && ahead > 4*behind:
		ahead = 0
	}
	return i - ahead, i + behind
}

// episode walks away from a step back, and returns the number of checkpoints up to a jump that undoes the step, or 0.
func (cs Checkpoints) episode(first, direction int) (count int) {
	distance := func(i, j int) time.Duration { return cs[max(i, j)].Time.Sub(cs[min(i, j)].Time) }
	step := distance(first, first-direction).Abs()
	for i := first; i+direction >= 0 && i+direction < len(cs); i += direction {
		count++
		length := distance(first, i)
		jump := distance(i, i+direction)
		// The jump may be a little short, because the readings of one revision are sorted by their times.
		isLarge := jump >= step/2
		endsContradiction := length < step && length+jump >= step
		hasSameSize := (jump-step).Abs() <= 2*snapring.MaxCheckpointAge && length+jump >= step
		switch {
		case length > maxEpisode || jump < 0:
			return 0
		case isLarge && (endsContradiction || hasSameSize):
			return count
		}
	}

	return 0
}

// withoutOverlaps drops the checkpoints of the times that the clock has shown twice, because either may be the wrong one.
func (cs Checkpoints) withoutOverlaps(tolerance time.Duration) (kept Checkpoints) {
	var runs []Checkpoints
	for i, c := range cs {
		if i == 0 || cs[i-1].Time.Sub(c.Time) > tolerance {
			runs = append(runs, nil)
		}
		runs[len(runs)-1] = append(runs[len(runs)-1], c)
	}

	for i, run := range runs {
		others := slices.Concat(runs[:i], runs[i+1:])
		for _, c := range run {
			idle := run[run.countBelow(c.Revision):run.countBelow(c.Revision+1)] // it stands for all of that period
			if !slices.ContainsFunc(others, idle.overlaps) {
				kept = append(kept, c)
			}
		}
	}

	return kept
}

func (cs Checkpoints) overlaps(run Checkpoints) bool {
	return !cs.Last().Time.Before(run[0].Time) && !cs[0].Time.After(run.Last().Time)
}

// agreeWith reports whether the checkpoint of a daily snapshot lies between its neighbours.
func (cs Checkpoints) agreeWith(c Checkpoint) bool {
	lower, higher := cs.countBelow(c.Revision)-1, cs.countBelow(c.Revision+1)
	isEarly := lower >= 0 && c.Time.Before(cs[lower].Time)
	isLate := higher < len(cs) && c.Time.After(cs[higher].Time)
	return !isEarly && !isLate
}

// plausibleAmong is like plausible, for the checkpoints of the timeline whose newest snapshot is head. Those of the timelines
// before and after it are witnesses too, because a clock may have been wrong during a restore.
func (cs Checkpoints) plausibleAmong(entries []Entry, head Entry) Checkpoints {
	if len(cs) == 0 {
		return nil
	}

	isBefore := func(c Checkpoint) bool { return c.Revision < cs[0].Revision }
	isAfter := func(c Checkpoint) bool { return c.Revision > cs.Last().Revision }
	merged := slices.Clone(cs)
	for _, e := range filter.Keep(entries, Entry.isVerified) {
		switch {
		case Query{}.hasReplaced(head.Timeline, e):
			merged = append(merged, filter.Keep(e.Checkpoints, isBefore)...)
		case Query{}.hasReplaced(e.Timeline, head):
			merged = append(merged, filter.Keep(e.Checkpoints, isAfter)...)
		}
	}

	return filter.Keep(inOrder(merged).plausible(0), func(c Checkpoint) bool { return !isBefore(c) && !isAfter(c) })
}
