package e2e

import (
	"testing"
)

// TestSystemdSetupOwnUnit sets up a host whose only etcd is one of our packages. Its member outlasts the
// installation of Debian's etcd, and the removal of elastic-etcd.
func TestSystemdSetupOwnUnit(t *testing.T) {
	f := newDebianSite(t)
	m := f.withPackage()
	f.addEtcdPackages(m, "3.6")
	const program, unit = packagesDir + "/3.6/etcd", "/etc/systemd/system/etcd.service"
	setup := "elastic-etcd setup --secret-file etcd.secret --hosts " + m.Addr + " --new --dead-after 1s"
	f.sh(m, "umask 077; elastic-etcd secret new >etcd.secret", "0")
	f.leavesNoTrace(m, setup+" --dry-run", "0", "Would create the user etcd", "Would create the unit "+unit, "Would start etcd.service")
	f.leavesNoTrace(m, setup+" --join-strategy=all", "2", "-join-strategy")
	f.leavesNoTrace(m, setup+" --unit-only", "2", "writes no configuration")
	f.sh(m, "id etcd || ls /var/lib/etcd || ls "+unit, "2")

	f.sh(m, "umask 077; "+setup, "0", "Created the unit", "etcd serves")
	f.wantEtcdProgram(m, program)
	f.sh(m, "stat -c '%U:%G %a' /var/lib/etcd /var/lib/etcd/default/member", "0", "etcd:etcd 700\netcd:etcd 700")
	admin := m.Shell("elastic-etcd client env")
	f.sh(m, admin+"etcdctl put city Heidelberg", "0")
	waitUnmarked(m)
	f.leavesNoTrace(m, setup, "0", "Nothing was changed")

	started := show(m, "InvocationID")
	m.Shell(installEtcd)
	if show(m, "InvocationID") != started {
		t.Error("Debian's package has restarted etcd")
	}

	m.Shell("sed -i s,/3.6/,/3.5/, " + unit + " && systemctl daemon-reload") // as after an upgrade
	f.follow(m, "docs/removal.md", "### Keep a member from `setup`")
	f.follow(m, "docs/removal.md", "also copy the command")
	m.Shell("rm /usr/bin/elastic-etcd /usr/lib/systemd/system-generators/elastic-etcd-generator")
	m.Reboot()
	waitActive(m)
	f.wantEtcdProgram(m, program)
	f.sh(m, admin+"etcdctl get city", "0", "Heidelberg")
}
