package simulator

import "slices"

// Walk is a sequence of steps that checks several rows of testdata/verdicts.txt on one cluster. A rejected change leaves
// the situation as it was, and an accepted one leads to the next situation. This saves time with real servers, where every
// new cluster takes seconds.
type Walk []Move

// Move is a step of a walk with its expected verdict.
type Move struct {
	Step    Step
	Verdict string // "" for an event
	Line    int    // of the row in the file, 0 for a step between rows
}

// Walks returns walks that cover all wanted rows of a version, and other rows on the
// way. Each row is covered once at most. Rows that do not apply to this version are
// skipped.
func Walks(version Version, rows []Row, wanted func(Row) bool) (walks []Walk) {
	w := walker{version: version, uncovered: map[string][]Row{}}
	for _, r := range rows {
		if r.Verdicts[version] == "-" {
			continue
		}
		w.uncovered[Steps(r.Situation)] = append(w.uncovered[Steps(r.Situation)], r)
		if wanted(r) {
			w.targets = append(w.targets, r.target(version))
		}
	}

	// Start with the longest, because they cover shorter ones.
	slices.SortStableFunc(w.targets, func(a, b []Step) int { return len(b) - len(a) })
	for _, target := range w.targets {
		if walk, news := w.walkTo(target); news {
			walks = append(walks, walk)
		}
	}

	return walks
}

// target returns the situation to reach for a row. If etcd accepts the operation, that
// is the situation after it.
func (r Row) target(version Version) []Step {
	if !r.isAcceptedBy(version) {
		return r.Situation
	}
	return append(slices.Clone(r.Situation), r.Operation)
}

func (r Row) isAcceptedBy(version Version) bool {
	return r.Verdicts[version] == "ok" || r.Verdicts[version] == "ok lost"
}

type walker struct {
	version   Version
	uncovered map[string][]Row // rows not covered yet, by their situation
	targets   [][]Step
}

// walkTo returns a walk to a situation that covers all rows on the way. The second result is false if the walk covers no
// new row.
func (w *walker) walkTo(target []Step) (walk Walk, news bool) {
	for i, s := range target {
		move := Move{Step: s}
		if s.Changes() {
			move = w.takeAcceptedRow(target[:i], s)
		}
		walk = append(walk, move)
		if !s.Just {
			walk = append(walk, w.takeRejectedRows(withoutFinalWait(target[:i+1]), false)...)
			walk = append(walk, Move{Step: rest})
		}
		walk = append(walk, w.takeRejectedRows(target[:i+1], i == len(target)-1)...)
	}

	return walk, slices.ContainsFunc(walk, func(m Move) bool { return m.Line != 0 })
}

// rest waits until the cluster has settled.
var rest = Step{Verb: "rest"}

// Rests reports whether the move waits until the cluster has settled.
func (m Move) Rests() bool { return m.Step == rest }

// withoutFinalWait returns the situation directly after its last step.
func withoutFinalWait(steps []Step) []Step {
	steps = slices.Clone(steps)
	steps[len(steps)-1].Just = true
	return steps
}

// takeRejectedRows consumes the rows of a situation that leave it unchanged. A change that times out may still be
// applied later, so it is only used at the end of a walk.
func (w *walker) takeRejectedRows(situation []Step, end bool) (walk Walk) {
	key := Steps(situation)
	w.uncovered[key] = slices.DeleteFunc(w.uncovered[key], func(r Row) bool {
		safeHere := end || r.Verdicts[w.version] != "timeout"
		take := !r.isAcceptedBy(w.version) && safeHere
		if take {
			walk = append(walk, Move{Step: r.Operation, Verdict: r.Verdicts[w.version], Line: r.Line})
		}
		return take
	})
	return walk
}

// takeAcceptedRow consumes the row of an accepted change. An earlier walk may have covered it already.
func (w *walker) takeAcceptedRow(situation []Step, s Step) Move {
	move := Move{Step: s}
	_, _, move.Verdict = Row{Situation: situation, Operation: s}.Play(w.version)
	key := Steps(situation)
	w.uncovered[key] = slices.DeleteFunc(w.uncovered[key], func(r Row) bool {
		if r.Operation != s {
			return false
		}
		move.Verdict = r.Verdicts[w.version]
		move.Line = r.Line
		return true
	})
	return move
}
