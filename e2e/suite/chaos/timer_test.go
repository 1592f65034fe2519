package chaos

import (
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// maintainTimer runs maintain on one member after the other. A separate timer for each member would take too much CPU
// time from the members.
type maintainTimer struct {
	run  *cluster.Running
	on   *node
	etcd *cluster.Process // that host's etcd when the run began
	nth  int
	next time.Time
}

func (t *maintainTimer) step(nodes []*node) {
	switch {
	case t.run != nil && !t.run.Running():
		t.checkResult(t.run.Wait())
		t.run, t.next = nil, time.Now().Add(time.Second)
	case t.run == nil && time.Now().After(t.next):
		t.nth++
		if m := nodes[t.nth%len(nodes)]; m.h.Running() {
			t.run, t.on, t.etcd = m.command("maintain"), m, m.h.Etcd()
		}
	}
}

// checkResult checks that no fault makes the maintain unit fail, except a disk that vanished during the run. If the
// member has moved to eth1, it restarts the member, as maintain would do by itself under systemd.
func (t *maintainTimer) checkResult(r cluster.Result) {
	if strings.Contains(r.Stdout+r.Stderr, "restart etcd to move it back") {
		t.on.reboot()
		return
	}
	if strings.Contains(r.Stderr, "panic") || r.Code != 0 && r.Code != 75 && t.etcd.Running() {
		t.on.s.Fatalf("maintain fails on %s: %s", t.on.h.Name, r)
	}
}
