package simulator

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// The campaigns run joiner.Decide on simulated clusters until every run ends. They
// check each step against the safety rules. The quorum is calculated by the simulator,
// independently of joiner.

const (
	deadAfter    = time.Minute
	pollInterval = 20 * time.Second // between two observations of a waiting host
	timeout      = 5 * time.Minute
)

// phase is the progress of a host.
type phase byte

const (
	deciding  phase = iota // elastic-etcd runs
	starting               // elastic-etcd has succeeded, etcd does not run yet
	promoting              // etcd runs, with elastic-etcd promote beside it
	joined
	refused
)

// actor is a host with the state of its run.
type actor struct {
	*Host
	phase   phase
	waited  time.Duration
	pending *joiner.Plan // decided, but not done
	config  joiner.EtcdConfig
	since   time.Duration // time since its etcd got its configuration
	hung    bool          // the test suspended its etcd
	lastErr error
	settled joiner.Policy // the policy of this run
	why     joiner.Reason // the reason of the last plan
	last    joiner.Step   // the step of the plan before the last one
	evicts  bool          // it runs elastic-etcd evict --dead
}

func (a *actor) clone() *actor {
	b := *a
	b.Host = a.Host.Clone()
	return &b
}

// pass advances the time for the cluster and all hosts.
func (w *world) pass(d time.Duration) {
	var hosts []*Host
	for _, a := range w.actors {
		hosts = append(hosts, a.Host)
		a.since += d
	}
	w.c.Watch(d, hosts...)
}

// restart starts a new run on the same host. The observations of the old run are lost.
func (a *actor) restart() {
	a.pending, a.waited, a.Watched = nil, 0, 0
	a.settled = a.Policy
	if a.phase == starting {
		a.phase = deciding
	}
}

// world is a cluster with the hosts that change it.
type world struct {
	c      *Cluster
	actors []*actor
	size   int  // allowed voters, 0 for any number
	most   int  // allowed members
	voters int  // number of voters at the start
	twins  bool // the last two actors are hosts 8 and 9, with the same policy
	trail  *line
}

// line is one event of the story. It is formatted only when the story is printed.
type line struct {
	before *line // shared by all worlds with the same past
	format string
	args   []any
}

func (l line) String() string { return fmt.Sprintf(l.format, l.args...) }

func (w *world) logEvent(format string, args ...any) { w.trail = &line{w.trail, format, args} }

func (w *world) story() string {
	text := ""
	for l := w.trail; l != nil; l = l.before {
		text = fmt.Sprintf("\n  %s", *l) + text
	}
	return text
}

func (w *world) clone() *world {
	v := w.branch()
	for i, a := range v.actors {
		v.actors[i] = a.clone()
	}
	return v
}

// branch returns a copy that shares the actors, so clone those that change.
func (w *world) branch() *world {
	v := *w
	v.c, v.actors = w.c.Clone(), slices.Clone(w.actors)
	return &v
}

// tally counts the work of a campaign.
type tally struct {
	situations, states, steps, runs int
	reasons                         map[joiner.Reason]int
}

func newTally() *tally { return &tally{reasons: map[joiner.Reason]int{}} }

// explorer reports a broken rule together with the events that led to it.
type explorer struct {
	testing.TB
	*tally
	what string
	seen map[string]visit // worlds that were explored with the same policies
}

// spareMemory discards the worlds of earlier situations if there are many. Some of them are then explored again.
func (e explorer) spareMemory() {
	if len(e.seen) > 200_000 {
		clear(e.seen)
	}
}

func (e explorer) fail(w *world, format string, args ...any) {
	e.Helper()
	e.Fatalf("%s: %s\nafter:%s", e.what, fmt.Sprintf(format, args...), w.story())
}

// observeAndDecide lets a host decide. It reports whether the host waits for time to pass.
func (e explorer) observeAndDecide(w *world, a *actor) (waits bool) {
	o := w.c.Observe(a.Host)
	o.Disk.Running = a.phase == promoting
	decide := joiner.Decide
	switch {
	case a.phase == promoting:
		decide = joiner.DecidePromotion
	case a.evicts:
		decide = joiner.DecideEvict
	}

	a.settled = a.settled.Settle(o)
	plan := decide(a.settled, o)
	a.why = plan.Reason
	e.reasons[plan.Reason]++
	w.logEvent("%s: %s %s: %s", a.Policy.Name, plan.Step, plan.Reason, plan.Text)
	if plan.Text == "" || plan.Reason == "" {
		e.fail(w, "a plan without a reason")
	}

	switch {
	case plan.Step == joiner.StepEmit:
		a.phase, a.config, a.since = starting, *plan.Config, 0
	case plan.Step == joiner.StepRefuse:
		a.phase = refused
	case plan.Step == joiner.StepDone:
		a.phase = joined
	case plan.Step.Changes():
		a.pending = &plan
	default:
		return true
	}

	return false
}

// act executes the pending step, and checks it against the rules.
func (e explorer) act(w *world, a *actor) {
	plan := *a.pending
	a.pending = nil
	e.steps++
	before := w.c.Clone()
	a.lastErr = w.c.Do(plan, a.Host)
	if plan.Step == joiner.StepRemove && w.c.Member(plan.Member.ID) == nil {
		e.mayGo(w, before, a, plan.Member.ID)
	}
	if a.lastErr != nil {
		w.logEvent("  failed: %v", a.lastErr)
	}
	e.check(w, before, plan)
}

// check checks the cluster after a step against the rules.
func (e explorer) check(w *world, before *Cluster, plan joiner.Plan) {
	if before.HasQuorum() && !w.c.HasQuorum() {
		e.fail(w, "%s %s: the quorum is lost", plan.Step, plan.Reason)
	}
	if len(w.c.Members) > max(w.most, len(before.Members)) {
		e.fail(w, "%s %s: %d members, and there may be %d", plan.Step, plan.Reason, len(w.c.Members), w.most)
	}
	voters, _ := w.c.Voters()
	were, _ := before.Voters()
	if w.size > 0 && voters > max(w.size, were) {
		e.fail(w, "%s %s: %d voters, and there may be %d", plan.Step, plan.Reason, voters, w.size)
	}
}

// mayGo checks that a removed member was dead for the whole window, and that no other
// host was starting it.
func (e explorer) mayGo(w *world, before *Cluster, a *actor, victim joiner.ID) {
	m := before.Member(victim)
	switch {
	case m == nil: // another host removed it
	case m.ID == a.Disk.MemberID: // it leaves the cluster itself
	case m.State == Healthy:
		e.fail(w, "%s removes member %d, which is alive", a.Policy.Name, m.ID)
	case m.State == Parted && a.Host.reaches(m):
		e.fail(w, "%s removes member %d, which answers it", a.Policy.Name, m.ID)
	case m.Since < deadAfter:
		e.fail(w, "%s removes member %d, which has been down for %s", a.Policy.Name, m.ID, m.Since)
	case before.lockedFor(m) && !sameURLs(m.PeerURLs, a.Policy.PeerURLs):
		e.fail(w, "%s removes member %d, which is being started", a.Policy.Name, m.ID)
	}
}

// start starts the etcd of a host.
func (e explorer) start(w *world, a *actor) {
	err := w.c.Join(a.Host, a.config)
	if errors.Is(err, ErrWrongList) && a.since < joiner.LockTime/2 {
		e.fail(w, "another host changed the members before %s could start", a.Policy.Name)
	}

	w.logEvent("%s: etcd starts: %v", a.Policy.Name, err)
	switch {
	case err != nil:
		a.lastErr = err
		a.restart()
	case a.Policy.Promotes || w.c.At(a.Policy.PeerURLs).Learner:
		a.phase = promoting
	default:
		a.phase = joined
	}
}

// begins are the initial states of members:
//
//   - unreached: healthy, but not reachable for the observing hosts
//   - hidden: like unreached, and the leader
//   - parted: reachable for the observing hosts, but not for other members
//   - mute: the leader, which does not report the other members' logs
//   - inflight: being added by a host that holds the membership lock
var begins = []string{"mute", "hidden", "healthy", "unreached", "parted", "dead", "frozen", "cutoff", "lately", "unstarted", "inflight", "learner", "deadlearner"}

// sight limits what the observing hosts see.
type sight struct {
	unreached []joiner.ID
	noProof   string
}

// situation returns a cluster with members in these states, and what the hosts see of
// it. ok is false if such a cluster is impossible.
func situation(v Version, states []string) (c *Cluster, sees sight, ok bool) {
	c = New(v, len(states))
	sees = arrange(c, states)
	return c, sees, c.HasQuorum() && feasible(v, states)
}

// arrange brings the members into these states.
func arrange(c *Cluster, states []string) (sees sight) {
	for i, s := range states {
		m := &c.Members[i]
		switch s {
		case "unreached", "hidden":
			sees.unreached = append(sees.unreached, m.ID)
		case "mute":
			sees.noProof = "403"
		case "unstarted", "inflight":
			m.State, m.Named, m.Published, m.Log = Unstarted, false, false, NoLog
		case "learner", "deadlearner":
			m.Learner = true
		}
	}

	for i, s := range states {
		switch id := c.Members[i].ID; s {
		case "dead", "deadlearner":
			c.Kill(id)
		case "frozen":
			c.Freeze(id)
		case "cutoff":
			c.CutOff(id)
		case "parted":
			c.Part(id)
		}
	}

	c.Leader, c.LeaderSince = 0, Horizon
	c.settle()
	c.LeaderSince = Horizon
	c.Pass(Horizon)
	for i, s := range states {
		switch m := &c.Members[i]; s {
		case "lately":
			c.Kill(m.ID)
		case "inflight":
			c.Members[i].Since = 0
			c.intent = &joiner.Lock{Name: m.Name, PeerURLs: m.PeerURLs, Purpose: joiner.ToJoin, Lease: 1, Revision: 1, Left: lockTime}
			c.revision = 1
		}
	}

	return sees
}

func feasible(v Version, states []string) bool {
	count := map[string]int{}
	for _, s := range states {
		count[s]++
	}
	learners := count["learner"] + count["deadlearner"]
	return count["hidden"]+count["mute"] <= 1 && count["inflight"] <= 1 && learners <= 1 && (learners == 0 || v.hasLearners()) && learners < len(states)
}

// multisets calls f with every combination of states for n members.
func multisets(begins []string, n int, f func(states []string)) {
	var fill func(states []string, from int)
	fill = func(states []string, from int) {
		if len(states) == n {
			f(slices.Clone(states))
			return
		}
		for i := from; i < len(begins); i++ {
			fill(append(states, begins[i]), i)
		}
	}
	fill(nil, 0)
}

// newActor returns host n. If n is a member, its disk is lost.
func newActor(w *world, n int, policy joiner.Policy, sees sight) *actor {
	policy.DeadAfter = joiner.Duration(deadAfter)
	policy.DataDir, policy.Endpoints = "data", true
	h := w.c.NewHost(n, policy)
	h.Unreached, h.ProgressUnknown = sees.unreached, sees.noProof
	return &actor{Host: h, settled: h.Policy}
}

// extent is the environment variable that says how much a campaign covers. Without it, "go test" checks only small
// clusters, which takes seconds. "make test-all" sets it to "usual". A number is the size of the largest cluster in a
// thorough campaign ("make enumerate").
const extent = "ELASTIC_ETCD_ENUMERATE"

func quick() bool    { return os.Getenv(extent) == "" }
func thorough() bool { return !quick() && os.Getenv(extent) != "usual" }

// largest returns the largest number of members in a campaign.
func largest(t *testing.T, usual int) int {
	switch {
	case testing.Short():
		return 1
	case quick():
		return usual - 1
	case !thorough():
		return usual
	}

	n, err := strconv.Atoi(os.Getenv(extent))
	if err != nil {
		t.Fatalf("%s: %v", extent, err)
	}

	return n
}

// versions differ in the rules for an add while a voter is down, and for a hanging
// peer.
var versions = []Version{{3, 4, 34}, {3, 6, 16}, {2, 3, 8}}

func (t *tally) log(tb testing.TB) {
	var names []string
	for r, n := range t.reasons {
		names = append(names, fmt.Sprintf("%s %d", r, n))
	}
	slices.Sort(names)
	tb.Logf("%d situations, %d states, %d steps; reasons: %s", t.situations, t.states, t.steps, strings.Join(names, ", "))
}
