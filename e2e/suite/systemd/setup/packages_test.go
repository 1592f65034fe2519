package setup

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdSetupOwnUnit sets up a host whose only etcd is one of our packages. Its member must survive the
// installation of Debian's etcd, and the removal of elastic-etcd.
func TestSystemdSetupOwnUnit(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	m := f.BootWithIdleTimer()
	f.AddEtcdPackages(m, "3.6")
	const program, unit = systemd.PackagesDir + "/3.6/etcd", "/etc/systemd/system/etcd.service"
	setup := "elastic-etcd setup --secret-file etcd.secret --hosts " + m.Addr + " --new --dead-after 1s"
	f.Shell(m, "umask 077; elastic-etcd secret new >etcd.secret", "0")
	f.ShellWithoutChange(m, setup+" --dry-run", "0", "Would create the user etcd", "Would create the unit "+unit, "Would start etcd.service")
	f.ShellWithoutChange(m, setup+" --join-strategy=all", "2", "-join-strategy")
	f.ShellWithoutChange(m, setup+" --unit-only", "2", "writes no configuration")
	f.Shell(m, "id etcd || ls /var/lib/etcd || ls "+unit, "2")

	f.Shell(m, "umask 077; "+setup, "0", "Created the unit", "etcd serves")
	f.WantEtcdProgram(m, program)
	f.Shell(m, "stat -c '%U:%G %a' /var/lib/etcd /var/lib/etcd/default/member", "0", "etcd:etcd 700\netcd:etcd 700")
	admin := m.Shell("elastic-etcd client env")
	f.Shell(m, admin+"etcdctl put city Heidelberg", "0")
	systemd.WaitPermitRemoved(m)
	f.ShellWithoutChange(m, setup, "0", "Nothing was changed")

	changeHost(f, m, admin)

	started := systemd.EtcdProperty(m, "InvocationID")
	m.Shell(systemd.InstallEtcd)
	if systemd.EtcdProperty(m, "InvocationID") != started {
		t.Error("Debian's package has restarted etcd")
	}

	m.Shell("sed -i s,/3.6/,/3.5/, " + unit + " && systemctl daemon-reload") // as after an upgrade
	for _, name := range []string{"service", "timer"} {
		path := "/usr/lib/systemd/system/elastic-etcd-metrics." + name
		m.Copy(repo.Path("contrib/systemd")+path, path)
	}

	f.WantContains(f.FollowManual(m, "docs/operations.md", "## Turn on metrics"), "Enabled elastic-etcd-metrics.timer")
	f.Shell(m, "systemctl start elastic-etcd-metrics && cat /var/lib/prometheus/node-exporter/*.prom", "0", "elastic_etcd_voters 1")
	f.Shell(m, "elastic-etcd detach && test -e "+systemd.ConfigFile, "0", "That would:", "- copy")
	f.FollowManual(m, "docs/reference/removal.md", "### Keep the member")
	f.Shell(m, "systemctl is-enabled elastic-etcd-maintain.timer", "1", "disabled")
	f.Shell(m, "grep -rh CLUSTER_STATE= /etc/systemd/system/etcd.service.d", "0", "existing")
	m.Shell("rm /usr/bin/elastic-etcd /usr/lib/systemd/system-generators/elastic-etcd-generator")
	m.Reboot()
	systemd.WaitActive(m)
	f.WantEtcdProgram(m, program)
	f.Shell(m, admin+"etcdctl get city", "0", "Heidelberg")
}
