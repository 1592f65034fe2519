package operations

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// leaveAsDocumented is the first command that docs/reference/systemd.md tells the admin to run.
const leaveAsDocumented = "elastic-etcd leave"

// TestSystemdLeave removes hosts permanently, first the leader and then another one. Their etcd exits by itself, and
// systemd does not restart it. It stays down after a reboot, and joins again only after a repair.
func TestSystemdLeave(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	hosts := f.Bootstrap(f.NewToken(3), 3)
	f.WriteKey(hosts[0])
	var gone *machine.Machine
	for _, role := range []string{"leader", "voter"} {
		gone = inRole(f, hosts, role)
		hosts = slices.DeleteFunc(hosts, func(h *machine.Machine) bool { return h == gone })
		if role == "voter" {
			alwaysRestarted(gone)
		}
		leaves(f, gone)
		f.WantHealthy(hosts)
		f.WantKey(hosts[0])
		staysAway(f, gone)
		f.WantHealthy(hosts)
	}

	gone.Run("elastic-etcd", "repair", "--yes")
	gone.WaitFor("the host to come back as a member", "etcd.service", func() error {
		if names := f.Members(hosts[0]); len(names) != 2 {
			return fmt.Errorf("the members are %q", names)
		}
		return nil
	})

	f.WantHealthy([]*machine.Machine{hosts[0], gone})
}

// alwaysRestarted makes systemd restart etcd however it exits, as it does after a panic. The restart delay is longer
// than leave needs to notice that etcd has exited.
func alwaysRestarted(m *machine.Machine) {
	m.Run("mkdir", "-p", "/run/systemd/system/etcd.service.d")
	m.Shell("printf '[Service]\\nRestart=always\\nRestartSec=5s\\n' >/run/systemd/system/etcd.service.d/50-always.conf")
	m.Run("systemctl", "daemon-reload")
}

// leaves runs leave on a host, and waits until its etcd has exited.
func leaves(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	before := systemd.EtcdProperty(m, "NRestarts") // an initial member may have been restarted
	if said := m.Shell(leaveAsDocumented); !strings.Contains(said, "its etcd stays off") {
		f.Fatalf("it does not say what to do next: %s", said)
	}

	m.WaitFor("the removed etcd to exit", "etcd.service", func() error {
		if state := systemd.EtcdProperty(m, "ActiveState"); state != "inactive" {
			return errors.New("it is " + state)
		}
		return nil
	})

	if result, restarts := systemd.EtcdProperty(m, "Result"), systemd.EtcdProperty(m, "NRestarts"); result != "success" || restarts != before {
		f.Fatalf("etcd exited with the result %s after %s restarts, %s before\n%s", result, restarts, before, m.Shell("journalctl -u etcd.service -n 60 --no-pager"))
	}
}

// staysAway checks that etcd stays down after a reboot, although its unit is still enabled.
func staysAway(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	m.Run("test", "-d", "/var/lib/etcd/default/member")
	m.Reboot()
	m.WaitFor("the machine to boot", "multi-user.target", func() error {
		_, err := m.Try("systemctl", "is-active", "multi-user.target")
		return err
	})
	f.WaitStatusText(m, "host-left")
	m.Shell("! systemctl is-active etcd.service elastic-etcd-maintain.timer")
}

// inRole finds the first of these hosts that has a role.
func inRole(f *systemd.Fleet, hosts []*machine.Machine, role string) *machine.Machine {
	f.Helper()
	for _, member := range f.Status(hosts[0]).Members {
		at := slices.IndexFunc(hosts, func(h *machine.Machine) bool { return h.Name == member.Name })
		if at >= 0 && member.Role == role {
			return hosts[at]
		}
	}
	f.Fatalf("no host is a %s", role)
	return nil
}
