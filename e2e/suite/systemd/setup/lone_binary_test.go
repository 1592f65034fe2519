package setup

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdSetupLoneBinary sets up a host that has a read-only /usr and only the binary, moves the binary, and
// detaches the host.
func TestSystemdSetupLoneBinary(t *testing.T) {
	const first, moved = "/opt/bin/elastic-etcd", "/opt/100%/elastic-etcd"
	const units = "/etc/systemd/system/elastic-etcd-"
	f := systemd.NewFleet(t, "/")
	m := f.Machine()
	m.Copy(f.Elastic, first)
	m.Copy(f.Etcd, "/usr/bin/etcd")
	m.Write("/etc/systemd/system/etcd.service", systemd.EtcdUnit, 0o644)
	m.Boot()
	m.Shell("mount --bind /usr /usr && mount -o remount,bind,ro /usr")
	setup := " setup --secret-file etcd.secret --hosts " + m.Addr + " --new --dead-after 1s"
	f.Shell(m, "umask 077; "+first+" secret new >etcd.secret", "0")

	f.Shell(m, first+setup+" --dry-run", "0", "Would install "+units+"maintain.timer", "Would start elastic-etcd-maintain.timer")
	f.Shell(m, "ls "+units+"*", "2")

	f.Shell(m, first+setup, "0", "etcd serves")
	f.Shell(m, "systemctl is-active elastic-etcd-{maintain,snapshot,frequent}.timer", "0", "active\nactive\nactive")
	f.Shell(m, "systemctl start elastic-etcd-snapshot && ls /var/backups/etcd", "0", ".db")

	m.Shell("echo '# mine' >>" + units + "metrics.service; mv /opt/bin /opt/100%")
	f.Shell(m, moved+setup, "0", "Installed "+units+"maintain.service", units+"metrics.service was edited")
	f.Shell(m, "systemctl restart etcd && systemctl start elastic-etcd-maintain && "+moved+" check-config", "0")

	f.Shell(m, moved+" detach --yes", "0", units+"metrics.service is kept")
	f.Shell(m, `echo "<$(find /etc/systemd -name 'elastic-etcd-*')>"`, "0", "<"+units+"metrics.service>")
}
