package chaos

import (
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// upkeepTimer runs maintain on one member after the other. One timer for each would take the
// processor from the members.
type upkeepTimer struct {
	run  *cluster.Running
	on   *node
	etcd *cluster.Process // of that host, when the run began
	turn int
	next time.Time
}

func (t *upkeepTimer) step(nodes []*node) {
	switch {
	case t.run != nil && !t.run.Running():
		t.ended(t.run.Wait())
		t.run, t.next = nil, time.Now().Add(time.Second)
	case t.run == nil && time.Now().After(t.next):
		t.turn++
		if m := nodes[t.turn%len(nodes)]; m.h.Running() {
			t.run, t.on, t.etcd = m.command("maintain"), m, m.h.Etcd()
		}
	}
}

// ended wants that no fault fails the unit, except a disk that vanished during the run. A member
// that has moved to eth1 gets the restart that maintain does by itself under systemd.
func (t *upkeepTimer) ended(r cluster.Result) {
	if strings.Contains(r.Stdout+r.Stderr, "restart etcd to move it back") {
		t.on.reboot()
		return
	}
	if strings.Contains(r.Stderr, "panic") || r.Code != 0 && r.Code != 75 && t.etcd.Running() {
		t.on.s.Fatalf("maintain fails on %s: %s", t.on.h.Name, r)
	}
}
