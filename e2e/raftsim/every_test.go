package raftsim

import "testing"

// situations are the scripts into which TestEveryFault injects its faults.
var situations = []string{
	"size=1 token", "size=2 token", "size=3 token", "size=3 list",
	"size=1 0s:grow:0", "size=2 0s:grow:0",
	"size=3 0s:replace:0", "size=3 0s:lose:0", "size=3 0s:leave:0",
	"size=3 lax 0s:replace:0", "size=3 lax 0s:leave:0",
	"size=2 0s:disaster:0", "size=3 0s:disaster:0", "size=3 0s:rivals:0",
}

// stepFaults returns the faults that can be injected at a step, once for each server that they can affect.
func stepFaults(size int) (all []event) {
	all = append(all, event{what: "crash"})
	for _, what := range []string{"kill", "freeze", "cut", "hide", "lose"} {
		for at := range size {
			all = append(all, event{what: what, at: at})
		}
	}
	return all
}

// TestEveryFault injects each fault, and pairs of faults, at each step that the hosts take in each situation. With
// ELASTIC_ETCD_DEPTH=2 it runs all pairs. By default it runs only a sample of them.
func TestEveryFault(t *testing.T) {
	depth := setting(t, "ELASTIC_ETCD_DEPTH", 0)
	all := search{T: t, counts: newSurvey(), part: 1}
	if depth == 0 {
		depth, all.part = 2, part
	}
	defer all.counts.print(t)

	for _, text := range situations {
		before := all.counts.histories
		if !all.from(parsed(t, "seed=1 "+text), int(depth)) {
			return
		}
		t.Logf("%7d histories: %s", all.counts.histories-before, text)
	}

	t.Logf("one in %d of the %d scripts with %d faults was played", all.part, all.found, depth)
}

// search runs all histories that result from adding faults to a script.
type search struct {
	*testing.T
	counts *survey
	part   int // one in this many of the scripts with the most faults is run
	found  int // the number of scripts with the most faults
}

// part is the default for search.part, which a plain "go test" uses.
const part = 499

// from runs a script, and then recursively adds each fault at each later step, up to depth more faults. It reports
// whether all rules hold.
func (all *search) from(s script, depth int) bool {
	h := play(all.T, s, nil, all.counts)
	if all.counts.judge(all.T, h); all.Failed() {
		return false
	}

	for step := s.lastStep() + 1; depth > 0 && step <= h.steps; step++ {
		for _, e := range stepFaults(h.size) {
			e.step = step
			if depth == 1 {
				if all.found++; all.found%all.part != 0 {
					continue
				}
			}
			if !all.from(s.with(e), depth-1) {
				return false
			}
		}
	}

	return true
}
