package raftsim

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// ofGroups are the events that only happen to a group.
var ofGroups = []string{"poweroff", "terminate", "terminate", "scalein", "scalein", "shutdown", "launchfirst", "launchfirst"}

// inGroup turns the hosts of a random script into a group, and replaces half of its events with events from ofGroups.
func (s script) inGroup(r *rand.Rand) script {
	s.group = true
	for i := range s.events[:len(s.events)-1] {
		if r.IntN(2) == 0 {
			s.events[i].what = ofGroups[r.IntN(len(ofGroups))]
		}
	}
	return s
}

// powerOff shuts a host down. The leave unit runs alongside whatever else is running there, and then the host loses
// power. afterwards is called unless the host has lost its data or changed its address in the meantime.
func (h *history) powerOff(s *server, afterwards func(left bool)) {
	url := s.url
	if !h.group || h.recovering || slices.Contains(h.poweringOff, url) {
		return
	}

	h.poweringOff = append(h.poweringOff, url)
	h.rollouts.cancelOn(url)
	unit := h.host(url)
	h.recordsDeparture(unit, s)
	h.c.Go(func() {
		var plan joiner.Plan
		unit.runUnlessKilled(func(*host) { plan = unit.command(joiner.PowerOffTime+deadAfter, joiner.RunPowerOff) })
		h.poweringOff = slices.DeleteFunc(h.poweringOff, func(other string) bool { return other == url })
		if h.c.serverAt(url) != s || h.recovering {
			return
		}

		h.logf("%s is off", s.name)
		if h.c.lastEvent = h.c.now; s.isHealthy() && !h.c.removedMembers[s.id] {
			h.c.lastHarm = h.c.now
		}

		h.stopEtcd(url)
		if run := h.busy[url]; run != nil {
			run.cancel()
		}

		afterwards(plan.Reason == joiner.LeaveDone && h.c.removedMembers[s.id])
	})
}

// switchOff powers a host off, and keeps its disk. It boots again later.
func (h *history) switchOff(s *server) { h.powerOff(s, func(bool) {}) }

// terminate powers a host off permanently. If the cluster needs its disk, the host boots again later instead.
func (h *history) terminate(s *server) {
	h.powerOff(s, func(left bool) {
		if (left && len(h.hostURLs) > 1 && h.othersKeepQuorum(s)) || h.mayLose() {
			h.dismiss(s.url)
		}
	})
}

// othersKeepQuorum returns false while another voter still lists the server that has left, and so may need its vote.
func (h *history) othersKeepQuorum(left *server) bool {
	return !slices.ContainsFunc(h.c.servers, func(s *server) bool { return s != left && !s.isRemoved() && s.listedMember(left.id) != nil })
}

// scaleIn terminates two hosts at the same moment.
func (h *history) scaleIn(s *server) {
	all := h.c.servers
	h.terminate(s)
	h.terminate(all[(slices.Index(all, s)+1)%len(all)])
}

// shutDown powers all hosts off at the same moment.
func (h *history) shutDown(*server) {
	for _, s := range h.c.servers {
		h.switchOff(s)
	}
}

// launchFirst boots a new host, and terminates an old one without waiting for the new one to join.
func (h *history) launchFirst(s *server) {
	if !h.group {
		return
	}
	h.spare(s)
	h.c.Go(func() {
		if h.pause(time.Duration(h.c.random.IntN(4000)) * time.Millisecond); !h.faultsEnded {
			h.terminate(s)
		}
	})
}

// TestPowerOff checks that hosts leave the cluster before they lose power, and that exactly one voter stays if all
// hosts power off.
func TestPowerOff(t *testing.T) {
	for _, c := range []struct {
		events       string
		left, stayed int
	}{
		{"size=1 0s:poweroff:0", 0, 1},
		{"size=2 0s:shutdown:0", 1, 1},
		{"size=2 lax 0s:shutdown:0", 1, 1},
		{"size=3 0s:shutdown:0", 2, 1},
		{"size=5 0s:shutdown:0", 4, 1},
		{"size=3 0s:scalein:0", 2, 0},
		{"size=3 0s:launchfirst:0", 1, 0},
		{"size=3 0s:kill:0 1s:terminate:1", 1, 0},
		{"size=3 0s:outage:0 10s:terminate:1", 1, 0},
		{"size=3 0s:order:0 5s:terminate:2", 1, 0},
		{"size=3 0s:reboot:0 1s:terminate:1", 1, 0},
		{"size=3 0s:kill:0 0s:poweroff:0", 0, 0},
	} {
		s := parsed(t, "seed=1 group founded tls "+c.events+" 21s:reconnect:0")
		for ; s.seed <= seedsPerScript; s.seed++ {
			h := play(t, s, nil, nil)
			if len(h.violations()) > 0 {
				h.report(t)
			}
			inTime, _, _ := strings.Cut(strings.Join(h.log, "\n"), "all faults end")
			if strings.Count(inTime, "done leave-done") != c.left || strings.Count(inTime, "done leave-last") != c.stayed {
				t.Errorf("%s: want %d hosts to leave and %d to stay as the last:\n%s", s, c.left, c.stayed, inTime)
				break
			}
		}
	}
}
