package raftsim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// partitions are the network faults that an eviction must not mistake for a dead member, together with the faults that
// really stop a member.
var partitions = []string{"cut", "split", "unlink", "close", "misname", "freeze", "kill", "mute"}

// evictionScript returns a script in which a group has grown from three hosts to five. maintain then runs during some
// faults, for longer than an eviction takes.
func evictionScript(t *testing.T, seed uint64) script {
	r := rand.New(rand.NewPCG(seed, 3))
	s := parsed(t, fmt.Sprintf("seed=%d size=3 group founded 0s:spare:0 0s:spare:0 40s:maintain:0", seed))
	for at := 1; at < 5; at++ {
		s = s.with(event{what: "maintain", at: at})
	}
	for range 1 + r.IntN(3) {
		s = s.with(event{after: randomPause(r), what: partitions[r.IntN(len(partitions))], at: r.IntN(60 * 60)})
	}
	// In some histories, the network is back at about the time of the eviction.
	return s.with(event{after: 10*deadAfter + time.Duration(r.Int64N(int64(6*deadAfter))), what: "reconnect"})
}

// evictions counts the members that maintain has removed.
func (h *history) evictions() int {
	end := slices.IndexFunc(h.log, func(line string) bool { return strings.Contains(line, "all faults end") })
	return strings.Count(strings.Join(h.log[:end], "\n"), ": remove evict-dead")
}

// TestEvictionDuringPartition checks, with the rules of the judge, that maintain removes no member that is caught up
// with the leader, and that no removal breaks the quorum.
func TestEvictionDuringPartition(t *testing.T) {
	evictions := 0
	for seed := range uint64(4 * seedsPerScript) {
		h := play(t, evictionScript(t, seed), nil, nil)
		if len(h.violations()) > 0 {
			h.report(t)
		}
		evictions += h.evictions()
	}
	if evictions == 0 {
		t.Error("maintain has evicted no member")
	}
}

func TestEvictionLimits(t *testing.T) {
	const five = "size=3 group founded 0s:spare:0 0s:spare:0 40s:maintain:0 "
	for name, tc := range map[string]struct {
		script string
		want   int
	}{
		"two of five are killed": {five + "0s:kill:3 0s:kill:4 80s:reconnect:0", 2},
		"a slow reboot":          {five + "0s:kill:3 35s:boot:3 45s:reconnect:0", 0},
		"the service is down":    {five + "0s:mute:0 0s:kill:3 80s:reconnect:0", 0},
		"the size of the token":  {"size=3 group founded 0s:maintain:0 0s:kill:2 80s:reconnect:0", 0},
	} {
		t.Run(name, func(t *testing.T) {
			h := play(t, parsed(t, "seed=1 "+tc.script), nil, nil)
			if len(h.violations()) > 0 {
				h.report(t)
			}
			if got := h.evictions(); got != tc.want {
				t.Errorf("%d evictions, want %d:\n%s", got, tc.want, strings.Join(h.log, "\n"))
			}
		})
	}
}
