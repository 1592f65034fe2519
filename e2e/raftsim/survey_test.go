package raftsim

import (
	"cmp"
	"hash/maphash"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// survey collects statistics about histories, and the states and reason codes that they have reached.
type survey struct {
	histories, operations int
	events, decisions     int
	broken                int             // histories that broke a rule
	states                map[uint64]bool // keyed by hash, so that the garbage collector need not scan the map
	healed                map[uint64]int  // how many histories have continued from each state after the faults
	endedEarly            int             // histories that ended in such a state
	hash                  maphash.Seed
	reasons               map[joiner.Reason]bool
	longest               time.Duration // in virtual time
	longestOf             script
	start                 time.Time
}

func newSurvey() *survey {
	return &survey{states: map[uint64]bool{}, healed: map[uint64]int{}, hash: maphash.MakeSeed(), reasons: map[joiner.Reason]bool{}, start: time.Now()}
}

// recordDecision records the state in which a decision was made. The state consists of what the host has observed of
// each member, regardless of their order, and of its own disk, the membership lock, the rules and the reason code.
func (s *survey) recordDecision(d *joiner.Decision) {
	s.decisions++
	s.reasons[d.Plan.Reason] = true
	o := &d.Observation
	state := append(append(append(make([]byte, 0, 128), d.Rules...), d.Plan.Reason...), o.Disk.State...)
	state = append(state, bits(o.Disk.Running, o.Disk.Removed, o.Disk.Record != nil), byte(len(o.Discovery.Entries)), byte(len(o.Views)), byte(len(o.Disputes)), byte(len(o.Recoveries)))
	for _, c := range o.Clusters {
		state = append(state, bits(c.Lock != nil, c.PendingJoin != nil, c.ProgressUnknown != ""), byte(len(c.Witnesses)))
		state = appendMembers(state, &c, &d.Policy)
	}
	s.states[maphash.Bytes(s.hash, state)] = true
}

func appendMembers(state []byte, c *joiner.Cluster, p *joiner.Policy) []byte {
	for i := range c.Members {
		m := &c.Members[i]
		state = append(state, bits(m.Learner, m.Started(), m.Health.Reached != "", m.Health.Following, m.Health.Unreachable >= p.DeadAfter, m.Health.Stalled >= p.DeadAfter, m.ID == c.Leader, slices.Equal(m.PeerURLs, p.PeerURLs)))
	}
	slices.Sort(state[len(state)-len(c.Members):])
	return state
}

func bits(all ...bool) (b byte) {
	for _, one := range all {
		if b <<= 1; one {
			b |= 1
		}
	}
	return b
}

// add adds a history that has ended.
func (s *survey) add(h *history) {
	s.histories++
	s.events += len(h.events)
	s.operations += h.client.operations
	if h.endedEarly {
		s.endedEarly++
	}

	for _, state := range h.passed {
		if len(h.violations()) == 0 {
			s.healed[state]++
		}
	}

	if h.lasted > s.longest {
		s.longest, s.longestOf = h.lasted, h.script
	}
}

func (s *survey) print(t *testing.T) {
	all := allReasons(t)
	missing := filter.Drop(all, func(r joiner.Reason) bool { return s.reasons[r] })
	t.Logf("%d histories, %.0f a second, with %d operations of clients and %d distinct states; %d broke a rule", s.histories, float64(s.histories)/time.Since(s.start).Seconds(), s.operations, len(s.states), s.broken)
	t.Logf("they had %.1f events and %.1f decisions on average, and %d ended early, after a known state", s.each(s.events), s.each(s.decisions), s.endedEarly)
	t.Logf("the longest took %s of virtual time: %s", s.longest.Round(time.Second), s.longestOf)
	t.Logf("%d of %d reasons were reached, and not these: %v", len(all)-len(missing), len(all), missing)
}

func (s *survey) each(sum int) float64 { return float64(sum) / float64(s.histories) }

// allReasons returns the reasons of package joiner.
func allReasons(t *testing.T) (all []joiner.Reason) {
	source, err := os.ReadFile("../../joiner/reasons.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`Reason = "([a-z-]+)"`).FindAllSubmatch(source, -1) {
		if r := joiner.Reason(m[1]); r != joiner.DefragRefused && r != joiner.DefragDone { // no history has a defragmentation
			all = append(all, r)
		}
	}
	slices.SortFunc(all, cmp.Compare[joiner.Reason])
	return all
}
