package simulator

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestTogether runs two and three hosts concurrently, with every order of their steps. Other hosts may act between the
// observation and the step of a host. Time passes, and runs are killed. The rules must always hold.
func TestTogether(t *testing.T) {
	t.Parallel()
	some := begins
	if !thorough() { // skip states that resemble others, to save time
		some = filter.Drop(begins, func(s string) bool { return s == "hidden" || s == "mute" || s == "cutoff" })
	}

	most, teams, versions := largest(t, 3), teams, versions[:2]
	if testing.Short() {
		teams, versions = teams[:1], versions[:1]
	}

	for _, v := range versions {
		for n := most; n > 0; n-- { // the slowest first
			for _, team := range teams {
				t.Run(fmt.Sprintf("%s/%d members/%s", v, n, team), func(t *testing.T) {
					t.Parallel()
					e := explorer{TB: t, tally: newTally()}
					for _, size := range team.sizes(n) {
						e.seen = map[string]visit{}
						multisets(some, n, func(states []string) {
							if c, sees, ok := situation(v, states); ok {
								e.everyOrder(c, states, sees, team, size)
							}
						})
					}

					e.log(t)
					if !testing.Short() && n == most && e.tally.states < 2500 {
						t.Errorf("only %d states", e.tally.states)
					}
				})
			}
		}
	}
}

// TestEvictTogether runs elastic-etcd evict --dead beside a host that joins, with every
// order of their steps.
func TestEvictTogether(t *testing.T) {
	t.Parallel()
	e := explorer{TB: t, tally: newTally()}
	for n := 2; n <= largest(t, 4); n++ {
		e.seen = map[string]visit{}
		multisets([]string{"healthy", "dead", "lately", "unstarted", "inflight"}, n, func(states []string) {
			c, sees, ok := situation(versions[1], states)
			if !ok {
				return
			}
			e.what = fmt.Sprintf("%s, host 8 joins, host 9 evicts", states)
			e.situations++
			w := &world{c: c, size: n, most: n + 1}
			w.voters, _ = c.Voters()
			w.actors = []*actor{newActor(w, 8, joiner.Policy{Strategy: joiner.Replace, Promotes: true, Size: n}, sees), newActor(w, 9, joiner.Policy{}, sees)}
			w.actors[1].evicts = true
			e.explore(w)
		})
	}

	e.log(t)
	if e.reasons[joiner.EvictDead] == 0 && !testing.Short() {
		t.Error("no member was evicted")
	}
}

// team are hosts that start together. Host 1 is the first member without its disk, the
// others are new. Hosts 8 and 9 are twins: with other names, each would do the same.
type team struct {
	hosts    []int
	strategy joiner.Strategy
	promotes bool
	unsized  bool // also test without a configured size
}

var teams = []team{
	{[]int{8, 9}, joiner.Replace, false, false},
	{[]int{8, 9}, joiner.Replace, true, true},
	{[]int{8, 9}, joiner.Prune, true, false},
	{[]int{1, 9}, joiner.Replace, true, false},
	{[]int{7, 8, 9}, joiner.Add, false, false},
}

func (t team) String() string {
	return fmt.Sprintf("hosts %d, %s, promotes %v", t.hosts, t.strategy, t.promotes)
}

// sizes returns the sizes to test with n members.
func (t team) sizes(n int) []int {
	if t.unsized {
		return []int{n, n + 2, joiner.SizeOfDiscovery}
	}
	return []int{n, n + 2}
}

func (e explorer) everyOrder(c *Cluster, states []string, sees sight, team team, size int) {
	e.spareMemory()
	e.what = fmt.Sprintf("etcd %s, %s, %s, size %d", c.Version, states, team, size)
	e.situations++
	w := &world{c: c, size: size, most: max(size, len(states)) + 1, twins: slices.Contains(team.hosts, 8)}
	w.voters, _ = c.Voters()
	if size == joiner.SizeOfDiscovery {
		w.size = len(states)
	}
	for _, n := range team.hosts {
		w.actors = append(w.actors, newActor(w, n, joiner.Policy{Strategy: team.strategy, Promotes: team.promotes, Size: size}, sees))
	}
	e.explore(w)
}

// key is equal for worlds with the same future, if the policies and the limits are the
// same. Twins may change places.
func (w *world) key() string {
	c, hosts := fmt.Sprint(w.c.Key(), w.voters), make([]string, len(w.actors))
	for i, a := range w.actors {
		hosts[i] = a.key(w.c)
	}
	key := c + strings.Join(hosts, "#")
	if n := len(hosts); w.twins {
		hosts[n-2], hosts[n-1] = hosts[n-1], hosts[n-2]
		key = min(key, twin.Replace(c+strings.Join(hosts, "#")))
	}
	return key
}

// twin exchanges hosts 8 and 9.
var twin = strings.NewReplacer(URL(8), URL(9), URL(9), URL(8), Name(8), Name(9), Name(9), Name(8))

func (a *actor) key(c *Cluster) string {
	b := []byte{'0' + byte(a.phase)}
	if a.phase == joined || a.phase == refused {
		return string(b) // it does nothing any more
	}

	b = append(append(append(b, a.Policy.Name...), ' '), a.Host.Key(c)...)
	b = strconv.AppendInt(b, int64(a.settled.Size), 10)
	if a.pending != nil {
		b = append(b, c.PlanKey(*a.pending)...)
	}

	if a.phase == starting {
		b = appendTime(append(b, flag(c.equalsMemberList(a.config.InitialCluster))), min(a.since, joiner.LockTime/2))
	}

	return string(b)
}

// explore visits every order of events.
func (e explorer) explore(w *world) {
	todo := []*world{w}
	for len(todo) > 0 {
		at := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		key := at.key()
		if _, found := e.seen[key]; !found {
			e.seen[key] = visit{}
			e.tally.states++
			todo = append(todo, e.next(at)...)
		}
	}
}

// next returns the worlds after one more event.
func (e explorer) next(w *world) (next []*world) {
	for i := range w.actors {
		next = append(next, e.moves(w, i)...)
	}
	// Time matters only to waiting hosts: no run keeps a plan that long.
	if !w.busy() {
		later := w.clone()
		later.logEvent("a while passes")
		later.pass(longWhile)
		next = append(next, later)
	}
	return next
}

// longWhile is long enough for a verdict, and half the TTL of the membership lock.
const longWhile = 61 * time.Second

func (w *world) busy() bool {
	for _, a := range w.actors {
		if a.pending != nil {
			return true
		}
	}
	return false
}

// moves returns the worlds after each possible event of one host.
func (e explorer) moves(w *world, i int) (next []*world) {
	after := func(f func(*world, *actor)) {
		v := w.branch()
		v.actors[i] = v.actors[i].clone()
		f(v, v.actors[i])
		next = append(next, v)
	}

	switch a := w.actors[i]; {
	case a.phase == joined || a.phase == refused:
		return nil
	case a.phase == starting:
		after(func(w *world, a *actor) { e.start(w, a) })
		after(e.die)
	case a.pending != nil:
		after(func(w *world, a *actor) { e.act(w, a) })
		after(e.die)
	default:
		if a.phase == promoting && !a.hung && !w.busy() { // a failure between an observation and a step cannot be detected
			after(e.hang)
			after(e.part)
		}
		after(func(w *world, a *actor) {
			e.observeAndDecide(w, a)
			if a.phase == joined || a.phase == refused {
				e.end(w, a)
			}
		})
	}

	return next
}

// die stops a host permanently, including its etcd.
func (e explorer) die(w *world, a *actor) {
	w.logEvent("%s dies", a.Policy.Name)
	a.phase, a.pending = refused, nil
}

// hang suspends the etcd of a host that is being promoted.
func (e explorer) hang(w *world, a *actor) {
	w.logEvent("the etcd of %s hangs", a.Policy.Name)
	a.hung = true
	w.c.Freeze(w.c.At(a.Policy.PeerURLs).ID)
}

// part disconnects the etcd of a host that is being promoted from the other members.
func (e explorer) part(w *world, a *actor) {
	w.logEvent("the etcd of %s is cut off from the others", a.Policy.Name)
	a.hung = true
	w.c.Part(w.c.At(a.Policy.PeerURLs).ID)
}
