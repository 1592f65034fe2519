package snapring

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Gap is a period that a ring cannot restore by its times. It is a loss if some of its revisions cannot be restored
// either, and otherwise a pause.
//
// It is a stored format, as part of a Window.
type Gap struct {
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
	// First and Last are the revisions that are lost, or zero.
	First int64 `json:"first,omitempty"`
	Last  int64 `json:"last,omitempty"`
}

// IsLoss reports whether revisions are lost.
func (g Gap) IsLoss() bool { return g.Last != 0 }

// Pause returns the gap between two checkpoints. If a clock was set back between them, its start is unknown.
func Pause(before, after time.Time) Gap {
	until := roundUp(after)
	latestStart := until.Add(-MaxCheckpointAge - time.Second)
	from := slices.MinFunc([]time.Time{before.Truncate(time.Second), latestStart}, time.Time.Compare)
	return Gap{From: from.UTC(), Until: until.UTC()}
}

func roundUp(t time.Time) time.Time { return t.Add(time.Second - 1).Truncate(time.Second) }

// GapsOf returns the gaps of a ring, in the order of its slots. The function pausesIn returns those within a slot.
func GapsOf(slots []Slot, pausesIn func(Slot) []Gap) (gaps []Gap) {
	slots = Complete(slots)
	for i, s := range slots {
		if i > 0 {
			gaps = append(gaps, gapsBetween(slots[i-1], s)...)
		}
		gaps = append(gaps, pausesIn(s)...)
	}
	return gaps
}

func gapsBetween(before, s Slot) (gaps []Gap) {
	if s.Oldest > before.Last()+1 {
		from, until := before.Until.Truncate(time.Second).UTC(), s.start().UTC()
		gaps = append(gaps, Gap{From: from, Until: until, First: before.Last() + 1, Last: s.Oldest - 1})
	}

	followsPause := s.Since.Sub(before.Until) > MaxCheckpointAge // neither has checkpoints on both sides of it
	if followsPause && before.ChangesUntil < s.Revision {
		gaps = append(gaps, Pause(before.Until, s.Since))
	}
	return gaps
}

func (s Slot) start() time.Time { return roundUp(cmp.Or(s.Since, s.Until)) }

// RoughPauses returns a gap that includes all pauses within a slot, because the index has only the end of the last one.
func (s Slot) RoughPauses() []Gap {
	if s.Resumed.IsZero() {
		return nil
	}
	return []Gap{Pause(s.Since, s.Resumed)}
}

// WithoutRevisions returns what remains of gaps if a snapshot has the revisions from first to last.
func WithoutRevisions(gaps []Gap, first, last int64) (rest []Gap) {
	missing := []span{{math.MinInt64, first - 1}, {last + 1, math.MaxInt64}}
	for _, g := range gaps {
		if g.IsLoss() {
			rest = append(rest, g.withinRevisions(missing)...)
		} else {
			rest = append(rest, g)
		}
	}
	return rest
}

// maxGaps is how many pauses, and how many losses, a window lists. The host info has a size limit.
const maxGaps = 6

// WithGaps returns the window with other gaps, which must be in the order of the ring.
func (w Window) WithGaps(gaps []Gap) Window {
	w.LastGap, w.LastLoss = time.Time{}, time.Time{}
	for _, g := range gaps {
		w.LastGap = g.Until
		if g.IsLoss() {
			w.LastLoss = g.Until
		}
	}

	pauses := filter.Drop(gaps, Gap.IsLoss)
	slices.SortFunc(pauses, func(a, b Gap) int { return cmp.Or(a.Until.Compare(b.Until), a.From.Compare(b.From)) })
	pauses = slices.CompactFunc(pauses, Gap.equal) // the checkpoints of neighboring slots overlap
	w.Gaps = slices.Concat(joinOldest(pauses), joinOldest(filter.Keep(gaps, Gap.IsLoss)))
	return w
}

// joinOldest shortens a list to maxGaps. The oldest become one gap that includes them all, so that none is hidden.
func joinOldest(gaps []Gap) []Gap {
	for ; len(gaps) > maxGaps; gaps = gaps[1:] {
		a, b := gaps[0], gaps[1]
		gaps[1] = Gap{
			From:  slices.MinFunc([]time.Time{a.From, b.From}, time.Time.Compare),
			Until: slices.MaxFunc([]time.Time{a.Until, b.Until}, time.Time.Compare),
			First: min(a.First, b.First),
			Last:  max(a.Last, b.Last),
		}
	}
	return gaps
}

func (g Gap) equal(other Gap) bool {
	return g.seconds() == other.seconds() && g.revisions() == other.revisions()
}

// Beside returns the window with only those gaps that the windows of other rings do not cover, alone or together.
func (w Window) Beside(others []Window) Window {
	gaps := slices.Clone(w.Gaps)
	for _, other := range others {
		var rest []Gap
		for _, g := range gaps {
			rest = append(rest, other.uncovered(g)...)
		}
		gaps = rest
	}

	slices.SortStableFunc(gaps, func(a, b Gap) int { return a.Until.Compare(b.Until) })
	return w.WithGaps(gaps)
}

// uncovered returns the parts of another ring's gap that this window lacks too.
func (w Window) uncovered(g Gap) []Gap {
	switch {
	case !g.IsLoss():
		return g.withinTimes(w.missingTimes())
	case w.Oldest == 0: // the ring is empty
		return []Gap{g}
	}
	return g.withinRevisions(w.missingRevisions())
}

func (w Window) missingTimes() []span {
	missing := []span{{math.MinInt64, w.From.Unix()}}
	for _, g := range w.Gaps {
		missing = append(missing, g.seconds())
	}
	return missing
}

func (w Window) missingRevisions() []span {
	missing := []span{{math.MinInt64, w.Oldest - 1}}
	for _, g := range filter.Keep(w.Gaps, Gap.IsLoss) {
		missing = append(missing, g.revisions())
	}
	return missing
}

// withinTimes drops the parts that are so short that a checkpoint before them still counts.
func (g Gap) withinTimes(spans []span) (parts []Gap) {
	for _, s := range g.seconds().within(spans) {
		part := Gap{From: time.Unix(s.first, 0).UTC(), Until: time.Unix(s.last, 0).UTC()}
		if part.Until.Sub(part.From) > MaxCheckpointAge {
			parts = append(parts, part)
		}
	}
	return parts
}

func (g Gap) withinRevisions(spans []span) (parts []Gap) {
	for _, s := range g.revisions().within(spans) {
		parts = append(parts, Gap{From: g.From, Until: g.Until, First: s.first, Last: s.last})
	}
	return parts
}

// span is a range of revisions or of Unix seconds, with both ends.
type span struct{ first, last int64 }

func (g Gap) seconds() span   { return span{g.From.Unix(), g.Until.Unix()} }
func (g Gap) revisions() span { return span{g.First, g.Last} }

// within returns the parts of s that are in any of the spans. No two of the parts overlap.
func (s span) within(spans []span) (parts []span) {
	byStart := func(a, b span) int { return cmp.Compare(a.first, b.first) }
	for _, other := range slices.SortedFunc(slices.Values(spans), byStart) {
		part := span{max(s.first, other.first), min(s.last, other.last)}
		switch n := len(parts); {
		case part.first > part.last:
		case n > 0 && part.first <= parts[n-1].last:
			parts[n-1].last = max(parts[n-1].last, part.last)
		default:
			parts = append(parts, part)
		}
	}
	return parts
}
