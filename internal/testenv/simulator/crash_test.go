package simulator

import (
	"fmt"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestCrashAtEveryStep covers every cluster, observed by a new host and by every member that lost its data, with every
// strategy and size. The host's run is killed between any two steps. Then either the same host continues, or another one
// takes over after the first host's membership lock has expired.
func TestCrashAtEveryStep(t *testing.T) {
	t.Parallel()
	most := largest(t, 4)
	for _, v := range versions {
		for n := most; n > 0; n-- { // the slowest first
			for _, s := range joiner.Strategies() {
				t.Run(fmt.Sprintf("%s/%d members/%s", v, n, s), func(t *testing.T) {
					t.Parallel()
					e := explorer{TB: t, tally: newTally()}
					e.everyCluster(v, n, s)
					e.log(t)
					if !testing.Short() && n == most && e.situations < 1500 {
						t.Errorf("only %d situations", e.situations)
					}
				})
			}
		}
	}
}

func (e explorer) everyCluster(v Version, n int, s joiner.Strategy) {
	for _, size := range []int{n, n + 1, 0, joiner.SizeOfDiscovery} {
		for _, promotes := range []bool{false, true} {
			e.seen = map[string]visit{}
			multisets(begins, n, func(states []string) {
				if c, sees, ok := situation(v, states); ok {
					e.everySelf(c, states, sees, joiner.Policy{Strategy: s, Promotes: promotes, Size: size})
				}
			})
		}
	}
}

func (e explorer) everySelf(c *Cluster, states []string, sees sight, p joiner.Policy) {
	e.spareMemory()
	n, size := len(states), p.Size
	if size == joiner.SizeOfDiscovery {
		size = n // the current number
	}

	for self := 1; self <= n+1; self++ {
		if self > 1 && self <= n && states[self-1] == states[self-2] {
			continue // the same host under another name
		}
		e.what = fmt.Sprintf("etcd %s, %s, host %d, %s, size %d, promotes %v", c.Version, states, self, p.Strategy, p.Size, p.Promotes)
		e.situations++
		w := &world{c: c.Clone(), size: size, most: max(size, n)}
		w.voters, _ = c.Voters()
		if size == 0 {
			w.most = n + 2
		} else if p.Promotes {
			w.most++ // besides a dead member
		}
		w.actors = []*actor{newActor(w, self, p, sees)}
		e.run(w, func(at *world) { e.crash(at, p, sees) })
	}
}

// crash kills the first host's run at this point.
func (e explorer) crash(w *world, p joiner.Policy, sees sight) {
	again := w.clone()
	again.logEvent("killed; again on the same host")
	again.actors[0].restart()
	e.run(again, nil)

	other := w.clone()
	other.logEvent("killed; another host")
	other.c.Watch(Horizon)
	stranger := newActor(other, 9, p, sees)
	other.actors = []*actor{stranger}
	e.run(other, nil)
}

// run runs the first host to its end and calls crashed between all steps. While the
// host waits for the same reason, it calls crashed only once.
func (e explorer) run(w *world, crashed func(*world)) {
	e.runs++
	run, a := e.runs, w.actors[0]
	var waits joiner.Reason
	for a.waited <= timeout { // then the exit code is 75: try again
		if a.phase == joined || a.phase == refused {
			e.end(w, a)
			return
		}
		if e.visited(w, run, crashed != nil, waits) {
			return
		}
		waited := waits
		waits = ""
		switch {
		case a.phase == starting:
			e.start(w, a)
		case a.pending != nil:
			e.act(w, a)
			if a.lastErr != nil { // etcd rejects the change for now, so the host retries
				a.waited += pollInterval
				w.pass(pollInterval)
			}
		case e.observeAndDecide(w, a):
			waits = a.why
			a.waited += pollInterval
			w.pass(pollInterval)
		}
		if crashed != nil && (waits == "" || waits != waited) {
			crashed(w)
		}
	}
}

// visit records that a run has passed through a world.
type visit struct {
	run    int
	waited time.Duration
}

// visited reports whether an earlier run continued from an equal world, with as much time left. A run that returns to a
// world without waiting would never finish.
func (e explorer) visited(w *world, run int, crashes bool, waits joiner.Reason) bool {
	key := w.key()
	if crashes {
		key += "!" + string(waits)
	}

	before, found := e.seen[key]
	now := visit{run, w.actors[0].waited}
	switch {
	case found && before == now:
		e.fail(w, "no end")
	case found && before.waited <= now.waited:
		return true
	}

	if !found {
		e.states++
	}

	e.seen[key] = now
	return false
}

// end checks that a finished run achieved its purpose.
func (e explorer) end(w *world, a *actor) {
	m := w.c.At(a.Policy.PeerURLs)
	switch {
	case a.evicts:
		if a.phase == joined && w.c.intent != nil && w.c.intent.Purpose == joiner.ToEvict {
			e.fail(w, "%s is done, and its intent is still there", a.Policy.Name)
		}
	case a.phase == refused && a.why == joiner.ClusterFull && a.Policy.Strategy == joiner.Replace && len(w.c.Members) < w.voters:
		e.fail(w, "%s finds %d members full, and there were %d voters", a.Policy.Name, len(w.c.Members), w.voters)
	case a.phase == refused:
	case m == nil || m.State != Healthy && !a.hung:
		e.fail(w, "%s ended well, and does not run", a.Policy.Name)
	case m.Learner:
		e.fail(w, "%s ended well as a learner", a.Policy.Name)
	case w.c.intent != nil && a.Policy.Promotes && sameURLs(w.c.intent.PeerURLs, a.Policy.PeerURLs):
		e.fail(w, "%s is done, and its intent is still there", a.Policy.Name)
	}
}

// TestCrashAmongFive covers cases that once broke a rule and need five members.
func TestCrashAmongFive(t *testing.T) {
	for _, states := range [][]string{
		{"healthy", "healthy", "healthy", "dead", "frozen"},
		{"healthy", "healthy", "healthy", "frozen", "unstarted"},
	} {
		e := explorer{TB: t, tally: newTally()}
		c, sees, ok := situation(versions[0], states)
		if !ok {
			t.Fatalf("%s is impossible", states)
		}
		e.seen = map[string]visit{}
		e.everySelf(c, states, sees, joiner.Policy{Strategy: joiner.Replace, Size: joiner.SizeOfDiscovery})
	}
}
