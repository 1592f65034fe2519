package raftsim

import "testing"

// situations are what the hosts do, without any fault.
var situations = []string{
	"size=1 token", "size=2 token", "size=3 token",
	"size=1 0s:grow:0", "size=2 0s:grow:0",
	"size=3 0s:replace:0", "size=3 0s:lose:0", "size=3 0s:leave:0",
	"size=3 lax 0s:replace:0", "size=3 lax 0s:leave:0",
	"size=2 0s:disaster:0", "size=3 0s:disaster:0", "size=3 0s:rivals:0",
}

// strikes are the faults that may hit a step, and the servers that each can hit.
func strikes(size int) (all []event) {
	all = append(all, event{what: "crash"})
	for _, what := range []string{"kill", "freeze", "cut", "hide", "lose"} {
		for at := range size {
			all = append(all, event{what: what, at: at})
		}
	}
	return all
}

// TestEveryFault hits the steps of the hosts in each situation with each fault, and with pairs
// of faults. ELASTIC_ETCD_DEPTH=2 plays each pair. Without it, a part of them.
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

// search plays all histories of a kind.
type search struct {
	*testing.T
	counts *survey
	part   int // one of so many of the longest scripts is played
	found  int // so many there are
}

// part is that of go test.
const part = 499

// from plays a script, and then with each fault more at each later step. It reports whether all
// rules hold.
func (all *search) from(s script, depth int) bool {
	h := play(all.T, s, nil, all.counts)
	if all.counts.judge(all.T, h); all.Failed() {
		return false
	}
	for step := s.lastStep() + 1; depth > 0 && step <= h.steps; step++ {
		for _, e := range strikes(h.size) {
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
