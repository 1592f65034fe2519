package raftsim

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// guide searches like a coverage-guided fuzzer. It keeps the scripts that reached a new state, and runs variations of
// them. The same first seed always gives the same search.
type guide struct {
	*survey
	seed uint64
	kept []script
}

const (
	variedEvery = 4 // one script in this many is a variation, and the others are random
	mostEvents  = 9 // the maximum number of events in a variation
)

// play runs the next history.
func (g *guide) play(t *testing.T) *history {
	known := len(g.states)
	h := play(t, g.next(), nil, g.survey)
	if len(g.states) > known && len(h.violations()) == 0 {
		g.kept = append(g.kept, h.script)
	}
	return h
}

func (g *guide) next() script {
	defer func() { g.seed++ }()
	r := rand.New(rand.NewPCG(g.seed, 3))
	if len(g.kept) == 0 || r.IntN(variedEvery) > 0 {
		return randomScript(g.seed)
	}
	return g.kept[r.IntN(len(g.kept))].varied(r)
}

// varied returns a copy of the script in which one event is added, replaced or given another delay. The seed is
// unchanged, so the history is the same up to that event.
func (s script) varied(r *rand.Rand) script {
	s.events = slices.Clone(s.events)
	i, e := r.IntN(len(s.events)), randomEvent(r)
	switch choice := r.IntN(4); {
	case choice < 2 && len(s.events) < mostEvents:
		s.events = slices.Insert(s.events, i, e)
	case choice < 3 && i < len(s.events)-1: // the last one ends the faults
		s.events[i] = e
	default:
		s.events[i].after = e.after
	}
	return s
}
