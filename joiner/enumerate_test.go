package joiner

import (
	"fmt"
	"os"
	"strconv"
	"testing"
)

var memberStates = []string{"healthy", "unreached", "stalled", "silent", "dead", "unclear", "added", "abandoned", "unstarted"}

// multisets calls f with every combination of states for n members. The order of the
// members does not matter.
func multisets(n int, f func(states []string)) {
	var fill func(states []string, from int)
	fill = func(states []string, from int) {
		if len(states) == n {
			f(states)
			return
		}
		for i := from; i < len(memberStates); i++ {
			fill(append(states, memberStates[i]), i)
		}
	}
	fill(nil, 0)
}

// This test checks that each predicted sequence of steps obeys the rules. It covers every cluster of up to four
// members (make test-all: five, make enumerate: seven) in every combination of states, with and without the leader's
// progress. Each cluster is seen by a new host and by every former member, under every strategy and many sizes, and
// by an operator who evicts one member or every dead one.
func TestEveryCluster(t *testing.T) {
	seen, reasons := 0, map[Reason]int{}
	for n := 1; n <= largestCluster(t); n++ {
		multisets(n, func(states []string) {
			for _, proof := range []bool{true, false} {
				c := Cluster{ID: clusterID, Version: Version{3, 6}, Leader: 1}
				if !proof {
					noProof(&c)
				}
				for i, s := range states {
					c.Members = append(c.Members, member(i+1, s))
				}
				for who := range n + 1 {
					p := host(n+1, strategy(Prune))
					if who > 0 {
						p.Evicts = c.Members[who-1].ID.String()
					}
					checkPredicted(t, RulesEvict, p, states, observed(c), reasons)
				}
				for self := 1; self <= n+1; self++ {
					if self > 1 && self <= n && states[self-1] == states[self-2] {
						continue // equivalent to the previous former member, except for its name
					}
					for _, chosen := range Strategies() {
						for _, size := range []int{SizeOfDiscovery, 0, 5} {
							p := host(self, strategy(chosen), func(p *Policy) { p.Size = size })
							checkPredicted(t, RulesJoin, p, states, observed(c), reasons)
							seen++
						}
					}
				}
			}
		})
	}

	t.Logf("%d situations; reasons hit: %v", seen, reasons)
	if !testing.Short() && seen < 25000 {
		t.Errorf("only %d situations were checked", seen)
	}
}

// largestCluster is small for a plain "go test", which should be quick. "make test-all" sets
// "usual", and "make enumerate" a number.
func largestCluster(t *testing.T) int {
	s := os.Getenv("ELASTIC_ETCD_ENUMERATE")
	switch {
	case testing.Short():
		return 2
	case s == "":
		return 4
	case s == "usual":
		return 5
	}

	n, err := strconv.Atoi(s)
	if err != nil {
		t.Fatalf("ELASTIC_ETCD_ENUMERATE: %v", err)
	}

	return n
}

// checkPredicted checks a predicted sequence against the rules with independent
// arithmetic.
func checkPredicted(t *testing.T, rules Rules, p Policy, states []string, o Observation, reasons map[Reason]int) {
	t.Helper()
	plans := rules.predict(p, o)
	fail := func(format string, args ...any) {
		t.Fatalf("%s as %s with %s, size %d, proof %q: %s", states, p.Name, p.Strategy, p.Size, o.Clusters[0].ProgressUnknown, fmt.Sprintf(format, args...))
	}

	voters, healthy := len(states), 0
	for _, s := range states {
		if (o.Clusters[0].ProgressUnknown == "" && (s == "healthy" || s == "unreached")) || (o.Clusters[0].ProgressUnknown != "" && s == "healthy") {
			healthy++
		}
	}

	for i, plan := range plans {
		reasons[plan.Reason]++
		switch plan.Step {
		case StepRemove:
			voters--
			if o.Clusters[0].ProgressUnknown != "" {
				fail("removes without the leader's word")
			}
			if h := plan.Member.Health; h.Unreachable < window || h.Stalled < window || h.Reached != "" || h.Following {
				fail("removes %s, which is not dead: %+v", plan.Member.Name, h)
			}
			if p.Evicts != "" && p.Evicts != plan.Member.ID.String() {
				fail("evicts %s for %s", plan.Member.ID, p.Evicts)
			}
			if p.Strategy == Add || p.Strategy == Prepare {
				fail("strategy %s removes", p.Strategy)
			}
		case StepAdd:
			if !plan.Learner {
				voters++
			} else if voters != 1 {
				fail("adds a learner without a promotion to %d voters", voters)
			}
			if p.Size > 0 && voters > p.Size {
				fail("grows to %d voters", voters)
			}
			if p.Strategy == Prepare {
				fail("prepare adds")
			}
		}
		if plan.Step.Changes() && plan.Step != StepClaim && plan.Step != StepForget && 2*healthy <= voters {
			fail("leaves %d healthy of %d voters after %s", healthy, voters, plan.Step)
		}
		if last := i == len(plans)-1; last == plan.Step.Changes() {
			fail("step %d of %d is %s", i+1, len(plans), plan.Step)
		}
	}

	// A removal to make room is followed by the add.
	if len(plans) > 1 && p.Strategy == Replace && plans[len(plans)-1].Step != StepEmit {
		fail("begins with %s (%s) and ends with %s (%s)", plans[0].Step, plans[0].Reason, plans[len(plans)-1].Step, plans[len(plans)-1].Reason)
	}
}
