package raftsim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// recordsDeparture makes the leave unit of a server write its departure record once its removal is confirmed. In one
// case out of eight, the host loses power just before that.
func (h *history) recordsDeparture(unit *host, s *server) {
	var left *joiner.Departure
	decided := unit.onDecision
	unit.onDecision = func(d joiner.Decision) {
		decided(d)
		switch c, _ := d.Cluster(); {
		case d.Plan.Reason == joiner.LeaveMember:
			record := c.DepartureOf(joiner.ID(s.id), h.c.now)
			left = &record
		case d.Plan.Reason == joiner.LeaveDone && h.c.random.IntN(8) > 0:
			s.disk.departure = left
		}
	}
}

// powerCycle powers all hosts off and boots them again, both in random order. One host in four gets a new address.
// Without help from an operator, the cluster must be fully healthy again soon after the last boot.
func (h *history) powerCycle(*server) {
	random := h.c.random
	shuffled := func() []*server {
		all := slices.Clone(h.c.servers)
		random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		return all
	}

	apart := []int{1, 2000, 30000}[random.IntN(3)] // milliseconds
	for _, s := range shuffled() {
		h.switchOff(s)
		h.pause(time.Duration(random.IntN(apart)) * time.Millisecond)
	}

	h.waitUntil(time.Minute, func() bool { return len(h.poweringOff)+len(h.busy) == 0 })
	members := slices.DeleteFunc(shuffled(), (*server).isRemoved)
	for _, s := range shuffled() {
		mayMove := len(members) == 1 || s.isRemoved() // several voters that move at once need an operator
		if mayMove && random.IntN(4) == 0 {
			h.relocate(s)
		} else {
			h.boot(s.url, "boots")
		}
		h.pause(time.Duration(random.IntN(apart)) * time.Millisecond)
	}

	for end := h.c.now.Add(5 * time.Minute); !h.isFullyHealthy(); h.pause(5 * time.Second) {
		if h.c.now.After(end) {
			h.c.violation("the cluster is not back after a power-off of all hosts: %s", h.state())
			return
		}
		for _, s := range h.c.servers {
			if !s.isRunning() { // without the record, etcd starts, and exits once it learns of its removal
				h.boot(s.url, "is restarted by systemd")
			}
		}
	}

	h.pause(healthInterval + time.Second)
}

// TestPowerCycle powers all hosts off and boots them again, five times. It checks that the hosts that left the cluster
// wait for the last voter.
func TestPowerCycle(t *testing.T) {
	for _, size := range []int{2, 3, 5} {
		s := parsed(t, fmt.Sprintf("seed=1 size=%d group founded tls%s 1s:reconnect:0", size, strings.Repeat(" 0s:powercycle:0", 5)))
		waited := false
		for ; s.seed <= seedsPerScript; s.seed++ {
			h := play(t, s, nil, nil)
			if len(h.violations()) > 0 {
				h.report(t)
			}
			log := strings.Join(h.log, "\n")
			if archived := strings.Count(log, "archive data-removed"); archived < 5*(size-1) {
				t.Fatalf("%s: only %d hosts came back as new members:\n%s", s, archived, log)
			}
			waited = waited || strings.Contains(log, "when this host powered off, and no quorum")
		}
		if !waited {
			t.Errorf("%s: no host waited for the last voter", s)
		}
	}
}
