package simulator

import (
	"math/rand/v2"

	"github.com/sttts/elastic-etcd/joiner"
)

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
