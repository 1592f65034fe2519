package simulator

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Step is one step of a test, in a form that can be written as text: a membership change or an event. The verb "found"
// bootstraps the cluster, and "cut" partitions a member.
type Step struct {
	Just bool   // do not wait until the cluster has settled
	Verb string // found, kill, freeze, cut, thaw, start, wait; add, remove, promote, update
	What string // add: voter, learner, or the member whose URL is used again
	N    int    // the member. found: the number of members. wait: seconds
	URL  int    // update: the member whose URL is used, 0 for a new one
	Via  int    // the member that gets the request, 0 for the leader
}

func (s Step) String() string {
	words := []string{s.Verb}
	switch {
	case s.Verb == "add" && s.What != "":
		words = append(words, s.What)
	case s.Verb == "update" && s.URL == 0:
		words = append(words, strconv.Itoa(s.N), "new")
	case s.Verb == "update":
		words = append(words, strconv.Itoa(s.N), strconv.Itoa(s.URL))
	default:
		words = append(words, strconv.Itoa(s.N))
	}

	if s.Just {
		words = append([]string{"just"}, words...)
	}

	if s.Via != 0 {
		words = append(words, "via", strconv.Itoa(s.Via))
	}

	return strings.Join(words, " ")
}

// Steps formats steps as in the first column of testdata/verdicts.txt, which lists the steps that lead to a situation.
func Steps(steps []Step) string {
	return format.Join(steps, ", ", Step.String)
}

// ParseSteps parses the format of Steps.
func ParseSteps(s string) (steps []Step, err error) {
	for words := range strings.SplitSeq(s, ",") {
		step, err := ParseStep(words)
		if err != nil {
			return nil, err
		}
		steps = append(steps, step)
	}
	return steps, nil
}

// ParseStep parses one step. It accepts only the exact format of String.
func ParseStep(text string) (s Step, err error) {
	words := strings.Fields(text)
	if len(words) > 0 && words[0] == "just" {
		s.Just = true
		words = words[1:]
	}

	if n := len(words); n > 2 && words[n-2] == "via" {
		s.Via, _ = strconv.Atoi(words[n-1])
		words = words[:n-2]
	}

	if len(words) < 2 {
		return s, fmt.Errorf("not a step: %q", text)
	}

	s.Verb = words[0]
	if s.N, err = strconv.Atoi(words[1]); err != nil {
		s.What = words[1]
	}

	if len(words) == 3 {
		s.URL, _ = strconv.Atoi(words[2])
	}

	if s.String() != strings.Join(strings.Fields(text), " ") {
		return s, fmt.Errorf("not a step: %q", text)
	}

	return s, nil
}

// Changes reports whether the step is a membership change.
func (s Step) Changes() bool {
	switch s.Verb {
	case "add", "remove", "promote", "update":
		return true
	}
	return false
}

// Play executes the step. For a membership change, it returns etcd's error. For the step "found", use Found or New
// instead.
func (c *Cluster) Play(s Step) error {
	err := c.play(s)
	if !s.Just {
		c.Pass(HealthInterval)
	}
	return err
}

func (c *Cluster) play(s Step) (err error) {
	id, via := joiner.ID(s.N), joiner.ID(s.Via)
	switch s.Verb {
	case "kill":
		c.Kill(id)
	case "freeze":
		c.Freeze(id)
	case "cut":
		c.CutOff(id)
	case "thaw":
		c.Thaw(id)
	case "start":
		c.Start(id)
	case "wait":
		c.Pass(time.Duration(s.N) * time.Second)
	case "add":
		err = c.playAdd(via, s)
	case "remove":
		err = c.Remove(via, id)
	case "promote":
		err = c.Promote(via, id)
	case "update":
		err = c.Update(via, id, URL(c.urlOf(s.URL)))
	default:
		panic("not a step: " + s.Verb)
	}

	return err
}

func (c *Cluster) playAdd(via joiner.ID, s Step) (err error) {
	if s.What == "learner" {
		_, err = c.AddLearner(via, URL(c.urlOf(0)))
	} else {
		_, err = c.AddVoter(via, URL(c.urlOf(s.N)))
	}
	return err
}

// urlOf returns the host number in the URL of member n, or an unused one for 0.
func (c *Cluster) urlOf(n int) int {
	if n == 0 {
		return int(c.lastID) + 1
	}
	return n
}

// Found bootstraps a cluster as the first step of a situation describes it.
func Found(version Version, s Step) *Cluster {
	c := New(version, s.N)
	c.Strict = true
	if s.Just {
		for i := range c.Members {
			c.Members[i].Since, c.Members[i].Up = 0, 0
		}
	}
	return c
}

// Play sets up the situation of the row, and executes its operation. It returns the cluster before and after the
// operation, and the verdict.
func (r Row) Play(version Version) (before, after *Cluster, verdict string) {
	c := Found(version, r.Situation[0])
	for _, s := range r.Situation[1:] {
		if s.isUnsupportedBy(version) {
			return c, c, "-"
		}
		_ = c.Play(s)
	}
	before = c.Clone()
	return before, c, c.Ask(r.Operation)
}

// isUnsupportedBy reports whether this etcd version lacks the requested change.
func (s Step) isUnsupportedBy(version Version) bool {
	needsLearners := s.What == "learner" || s.Verb == "promote"
	return needsLearners && !version.hasLearners()
}

// Ask requests a membership change, and returns the short name of the result (see Verdict).
func (c *Cluster) Ask(s Step) string {
	if s.isUnsupportedBy(c.Version) {
		return "-"
	}
	verdict := Verdict(c.play(s))
	if verdict == "ok" && !c.HasQuorum() {
		verdict = "ok lost"
	}
	return verdict
}

// RandomStep returns a random next step that a test can also execute, and observe, on real servers. Changes are sent to
// the leader. The second result is false if no step is possible.
func (c *Cluster) RandomStep(rnd *rand.Rand) (s Step, found bool) {
	for range 1000 {
		if s := c.anyStep(rnd); c.isTestableStep(s) {
			return s, true
		}
	}
	return Step{}, false
}

func (c *Cluster) anyStep(rnd *rand.Rand) Step {
	id := 1 + rnd.IntN(int(c.lastID))
	switch rnd.IntN(8) {
	case 0:
		return Step{Verb: "add", What: "voter"}
	case 1:
		return Step{Verb: "add", What: "learner"}
	case 2:
		return Step{Verb: "remove", N: id}
	case 3:
		return Step{Verb: "promote", N: id}
	case 4:
		return Step{Verb: "kill", N: id}
	case 5:
		return Step{Verb: "freeze", N: id}
	case 6:
		return Step{Verb: "thaw", N: id}
	default:
		return Step{Verb: "start", N: id}
	}
}

// isTestableStep reports whether the step is possible, and leaves a running member. A start needs a quorum, because
// only then does etcd publish its attributes.
func (c *Cluster) isTestableStep(s Step) bool {
	if s.Changes() {
		return !s.isUnsupportedBy(c.Version)
	}

	m := c.Member(joiner.ID(s.N))
	if m == nil || !m.isAffectedBy(s.Verb) {
		return false
	}

	after := c.Clone()
	_ = after.Play(s)
	if s.Verb == "start" || s.Verb == "thaw" {
		joinMayHang := m.State == Unstarted && c.hasHangingMember()
		return after.HasQuorum() && !joinMayHang
	}

	return after.candidate() != 0
}

// isAffectedBy reports whether the event changes the member.
func (m *Member) isAffectedBy(verb string) bool {
	switch verb {
	case "kill":
		return m.State == Healthy || m.State == Frozen
	case "freeze":
		return m.State == Healthy
	case "thaw":
		return m.State == Frozen
	}
	return m.isStopped()
}
