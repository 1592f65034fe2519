package autoscaling

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/generator"
)

// TestShutdownDuringStart shuts hosts down whose etcd serves, while systemd is still starting its unit. A reboot must
// take the restart lock, a host that powers off must leave, and the last voter must upload a snapshot.
func TestShutdownDuringStart(t *testing.T) {
	g := newGroup(t)
	for range 3 {
		g.launchWithEndlessStart()
	}

	g.waitForStatus()
	last := g.hosts[0]

	// At the first boot, the hold unit is active before setup starts etcd. Only the second boot starts both together.
	for range 2 {
		g.wantStarting(last)
		last.RebootCleanly()
		g.waitForStatus()
	}

	if journal := last.Journal("--unit=" + generator.HoldUnit); strings.Count(journal, "reason=hold-done") != 2 {
		t.Errorf("%s did not take the restart lock before each of two reboots:\n%s", last.Name, journal)
	}

	g.wantStarting(g.hosts...)
	g.terminate(g.hosts[1:]...)
	g.waitForStatus()
	g.terminate(last)
	if journal := last.Journal("--unit=" + generator.LeaveUnit); !strings.Contains(journal, "uploaded etcd-") {
		t.Errorf("the last voter has uploaded no snapshot:\n%s", journal)
	}
}

// launchWithEndlessStart boots a host on which the start job of etcd never completes.
func (g *group) launchWithEndlessStart() {
	g.Helper()
	m := g.image()
	m.Write("/etc/systemd/system/etcd.service.d/50-endless.conf", "[Service]\nExecStartPost=/bin/sleep infinity\nTimeoutStartSec=infinity\n", 0o644)
	m.Link("/usr/lib/systemd/system/"+generator.HoldUnit, "/etc/systemd/system/multi-user.target.wants/"+generator.HoldUnit)
	g.launched = append(g.launched, m)
	g.powerOn(m)
}

func (g *group) wantStarting(hosts ...*machine.Machine) {
	g.Helper()
	for _, m := range hosts {
		if state := systemd.EtcdProperty(m, "ActiveState"); state != "activating" {
			g.Fatalf("etcd.service is %s on %s, want activating", state, m.Name)
		}
	}
}
