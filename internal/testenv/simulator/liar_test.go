package simulator

import (
	"fmt"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestLiar puts a liar beside every cluster of up to four members, at every possible
// address, for every kind of host. At every step that the host would take without the
// liar, the liar tells each of its lies. It does so with the current run and with a new
// one. If that changes the decision, the run continues with the liar to its end.
// liar_rules_test.go has the rules that must hold.
//
// ELASTIC_ETCD_ENUMERATE enables all kinds of members at any size, and all lies instead
// of samples (liar_lies_test.go). Then every run with a changed decision continues.
func TestLiar(t *testing.T) {
	t.Parallel()
	most, origins := largest(t, 4), []string{"founders", "named", "later"}
	if testing.Short() {
		origins = origins[:1]
	}

	for n := most; n > 0; n-- { // the slowest first
		for _, origin := range origins {
			t.Run(fmt.Sprintf("%d members/%s", n, origin), func(t *testing.T) {
				t.Parallel()
				l := liars{TB: t, tally: newTally(), counts: &counts{}}
				multisets(kinds(n), n, func(states []string) { l.beside(origin, states) })
				l.log(t)
				t.Logf("%d situations, %+v", l.situations, *l.counts)
				if c := l.counts; !testing.Short() && (c.Lies < 1000 || c.Believed*10 < c.Lies || c.Disputed == 0 || c.Turned*10 < c.Lies || c.Lured == 0 || c.Archived == 0) {
					t.Errorf("too few cases: %+v", *c)
				}
			})
		}
	}
}

// kinds returns the states of members that affect which answers a host trusts.
func kinds(n int) []string {
	if n > 3 && !thorough() || n > 2 && quick() || testing.Short() {
		return []string{"healthy", "unreached", "dead"}
	}
	return []string{"healthy", "unreached", "hidden", "mute", "dead", "frozen", "unstarted", "learner"}
}

// counts are the results of the campaign.
type counts struct {
	Places   int // addresses of a liar, for each host and step
	Lies     int // lies told there
	Believed int // lies whose list was trusted
	Disputed int // lies after which the real list was disputed
	Turned   int // hosts that decided differently and continued
	Steps    int // steps that they took

	Lured    int // steps of hosts without data that no voter answers
	Stopped  int // hosts with data that are refused for good, as mayStop allows
	Archived int // moved data of removed members, Kept counts the data that was not moved
	Kept     int
}

// liars is the campaign.
type liars struct {
	explorer
	*counts
}

// beside runs the campaign on one cluster. Its members bootstrapped it with the token or with addresses from the operator
// (named), or all initial members are gone (later). If no voter answers, the states of the members do not matter.
func (l liars) beside(origin string, states []string) {
	s, ok := sceneOf(origin, states)
	if !ok {
		return
	}
	for _, who := range s.observerHosts() {
		if thorough() || s.heard(who) {
			l.runEachPolicy(s, who, false)
		}
		if thorough() || s.allWell() {
			l.runEachPolicy(s, who, true)
		}
	}
}

// runEachPolicy runs a host to its end with every policy.
func (l liars) runEachPolicy(s scene, who observerHost, cut bool) {
	a := at{l, s, who, map[string][]told{}, nil}
	for _, p := range s.policies() {
		a.liars.what = fmt.Sprintf("%s: %s (host %d, partitioned %v), %s, size %d", s.what, who.what, who.n, cut, p.Strategy, p.Size)
		a.done = map[string]bool{}
		a.honest(s.world(p, who, cut))
	}
}

// at is one observing host.
type at struct {
	liars
	s      scene
	who    observerHost
	spoken map[string][]told // by state
	done   map[string]bool   // by policy
}

func (a *at) decide(w *world, o joiner.Observation) joiner.Plan {
	return a.who.decide(w.actors[0].settled, o)
}

// truth returns the decision of the host without a liar.
func (a *at) truth(w *world) joiner.Plan {
	c := w.c.Clone()
	c.Liar = nil
	return a.decide(w, c.Observe(w.actors[0].Host))
}

// honest runs the host to its end without a liar. At every step it tests all lies.
func (a *at) honest(w *world) {
	a.situations++
	const most = 60 // a longer run is an endless loop
	for range most {
		a.speak(w)
		again := w.clone()
		again.actors[0].Watched = 0
		a.speak(again)
		if !a.goOn(w, a.truth(w)) {
			return
		}
	}
	a.fail(w, "no end")
}

// goOn executes a plan or lets time pass. It returns false at the end of the run.
func (a *at) goOn(w *world, plan joiner.Plan) bool {
	host := w.actors[0]
	w.logEvent("%s: %s %s: %s", host.Policy.Name, plan.Step, plan.Reason, plan.Text)
	a.reasons[plan.Reason]++
	if plan.Final() {
		return false
	}

	again := plan.Step == host.last // Run does not repeat a step immediately
	host.last, host.lastErr = plan.Step, nil
	if plan.Step.Changes() {
		host.pending = &plan
		a.act(w, host)
	}

	if !plan.Step.Changes() || host.lastErr != nil || again {
		host.waited += deadAfter
		w.pass(deadAfter)
	}

	return host.waited < 3*deadAfter
}

// speak tells every lie of every liar to a host and checks the decisions.
func (a *at) speak(w *world) {
	key := w.c.Key() + w.actors[0].Host.Key(w.c)
	if a.done[key] {
		return
	}

	a.done[key] = true
	if _, spoken := a.spoken[key]; !spoken {
		a.spoken[key] = a.allLies(w)
	}

	truth := a.truth(w)
	for _, t := range a.spoken[key] {
		plan := a.decide(w, t.o)
		a.judge(w, ruling{a.who, w, &t.Liar, t.o, plan, truth})
		turn := fmt.Sprint(key, t.Host, t.As, t.List, t.Others, plan.Step, plan.Reason)
		if samePlan(plan, truth) || plan.Final() || a.done[turn] && !thorough() {
			continue
		}
		a.done[turn] = true
		a.continueWithLiar(w, t.Liar)
	}
}

// continueWithLiar continues the run with a liar.
func (a *at) continueWithLiar(w *world, liar Liar) {
	a.Turned++
	w = w.clone()
	w.c.Liar = &liar
	w.logEvent("%s", liar)
	const most = 8 // by then the host waits or repeats itself
	for range most {
		o := w.c.Observe(w.actors[0].Host)
		plan := a.decide(w, o)
		r := ruling{a.who, w, w.c.Liar, o, plan, a.truth(w)}
		a.judge(w, r)
		a.Steps++
		if !a.goOn(w, plan) {
			return
		}
	}
}

// judge fails the test if a rule is broken.
func (a *at) judge(w *world, r ruling) {
	if wrong := r.broken(a.counts); wrong != "" {
		w.logEvent("%s", *r.liar)
		w.logEvent("%s: %s %s: %s (without it %s %s)", w.actors[0].Policy.Name, r.plan.Step, r.plan.Reason, r.plan.Text, r.truth.Step, r.truth.Reason)
		a.fail(w, "%s", wrong)
	}
}
