package setup

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdDebianPackage installs Debian's etcd-server on three hosts, in each order that docs/reference/systemd.md describes.
// All three must end up in one cluster.
func TestSystemdDebianPackage(t *testing.T) {
	f := systemd.NewFleet(t, machine.Root(t, "trixie"))
	token := f.NewToken(3)
	before, after, masked := f.BootWithoutEtcd(), f.BootWithoutEtcd(), f.BootWithoutEtcd()

	// elastic-etcd first.
	f.Configure(before, token)
	before.Shell(systemd.InstallEtcd)

	// etcd first. The package starts a cluster of one.
	after.Shell(systemd.InstallEtcd)
	systemd.WaitActive(after)
	f.Configure(after, token)
	f.WantCommand(after, "elastic-etcd plan", "78", "data-packaged")
	f.WantCommand(after, "systemctl restart etcd.service", "1", "")
	f.WaitStatusText(after, "data-packaged")
	after.Shell("mv /var/lib/etcd/default /var/lib/etcd/default.package")
	after.Run("systemctl", "restart", "--no-block", "etcd.service")

	// etcd first, but masked.
	masked.Shell("systemctl mask etcd.service; " + systemd.InstallEtcd)
	f.Configure(masked, token)
	masked.Run("systemctl", "unmask", "etcd.service")
	masked.Run("systemctl", "start", "--no-block", "etcd.service")

	for _, m := range []*machine.Machine{before, after, masked} {
		systemd.WaitActive(m)
	}

	f.WantMembers(after, before, after, masked)
}

// TestSystemdFirstHost runs the commands that take a Debian host to a running etcd. They work whether etcd is installed
// before or after the configuration is written.
func TestSystemdFirstHost(t *testing.T) {
	f := systemd.NewFleet(t, machine.Root(t, "trixie"))
	install := func(m *machine.Machine) {
		f.FollowManual(m, "docs/reference/systemd.md", "### etcd from Debian", "apt install etcd-server etcd-client", systemd.InstallEtcd)
	}

	configure := func(m *machine.Machine) { f.Configure(m, f.NewToken(1)) }
	for _, steps := range [][]func(*machine.Machine){{install, configure}, {configure, install}} {
		m := f.BootWithoutEtcd()
		for _, step := range steps {
			step(m)
		}
		f.FollowManual(m, "docs/reference/systemd.md", "3. Check it, and start etcd")
		f.WantMembers(m, m)
	}
}
