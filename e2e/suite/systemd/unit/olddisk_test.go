package unit

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// TestSystemdClusterComesBackFromAnOldDisk wipes two hosts by mistake while the third is stopped, and lets them
// bootstrap again. The operator then runs only the lines that status prints on the third.
func TestSystemdClusterComesBackFromAnOldDisk(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	hosts := []*machine.Machine{f.Install(), f.Install(), f.Install()}
	wiped, old := hosts[:2], hosts[2]

	var list []string
	for _, m := range hosts {
		list = append(list, m.Name+"=http://"+m.Addr+":2380")
	}
	// Only etcd's own bootstrap gives two deployments the same IDs. The hook comes afterwards.
	deploy := func(hosts []*machine.Machine) {
		ownList := "Environment=ETCD_INITIAL_CLUSTER=" + strings.Join(list, ",")
		install := func(m *machine.Machine, lines ...string) {
			systemd.PutFile(m, "/etc/systemd/system/"+hookedUnit, ownUnit(m, lines...))
			m.Shell("systemctl daemon-reload")
		}
		for _, m := range hosts {
			install(m, ownList)
			m.Run("systemctl", "start", "--no-block", hookedUnit)
		}
		for _, m := range hosts {
			awaitState(m, "active")
		}
		for _, m := range hosts {
			install(m, hook("--dead-after=3s --initial-cluster-state=new --initial-cluster="+strings.Join(list, ",")))
			systemd.RetryScript(m, "systemctl restart "+hookedUnit)
		}
	}

	for _, m := range hosts {
		m.Boot()
	}
	deploy(hosts)
	wantVoters(f, old, 3)
	f.WriteKey(old)

	for _, m := range slices.Backward(hosts) {
		m.Run("systemctl", "stop", hookedUnit)
	}
	for _, m := range wiped {
		m.Shell("rm -rf /var/lib/db* /var/lib/.db* /var/lib/elastic-etcd /run/elastic-etcd /run/systemd/system/" + hookedUnit + ".d")
	}
	deploy(wiped)

	f.Shell(old, "systemctl start "+hookedUnit, "1")
	steps := systemd.AdviceIn(f.Shell(old, "elastic-etcd status -o json", "78", "another history"))
	if len(steps) != 4 {
		t.Fatalf("status has the steps %+v, want the repair, and three that go back to this disk", steps)
	}

	for _, step := range steps[1:] {
		if step.On != advice.OtherHosts {
			f.Shell(old, step.Command+" --yes", "0")
			continue
		}
		for _, m := range wiped {
			f.Shell(m, step.Command, "0")
		}
	}

	wantVoters(f, old, 3)
	for _, m := range hosts {
		f.Shell(m, steps[1].Command, "78", "nothing is changed")
	}

	f.Shell(old, "systemctl restart "+hookedUnit, "0")
	for _, m := range hosts {
		f.WantKey(m)
	}
}
