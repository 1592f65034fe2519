package readme

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const etcdRecord = "/var/lib/elastic-etcd/etcd.service.etcd"

func etcdOfPackage(minor string) string { return systemd.PackagesDir + "/" + minor + "/etcd" }

// withMinors boots a machine with the etcd packages of these minor versions, and with the secret.
func withMinors(f *systemd.Fleet, secret string, minors ...string) *machine.Machine {
	f.Helper()
	m := f.BootWithPackage()
	f.AddEtcdPackages(m, minors...)
	m.Shell("umask 077; echo " + secret + " >/root/etcd.secret")
	return m
}

// waitForMinor waits until the etcd of a machine is active, and checks that it is the one from the package of this
// minor version.
func waitForMinor(f *systemd.Fleet, m *machine.Machine, minor string) {
	f.Helper()
	systemd.WaitActive(m)
	f.WantEtcdProgram(m, etcdOfPackage(minor))
}

// TestSystemdChosenMinor bootstraps a cluster with a minor version that is not the newest. A host with Debian's older
// etcd joins it, and keeps the cluster's minor version whatever happens to its packages.
func TestSystemdChosenMinor(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	secret := newSecretText(f)
	founder, debian := withMinors(f, secret, "3.6", "3.7"), withMinors(f, secret, "3.7")
	setup := "elastic-etcd setup --secret-file etcd.secret --dead-after 1s --cluster-size 2 --hosts " + founder.Addr
	const admin = `eval "$(elastic-etcd client env)"; `

	// A daily snapshot, which maintain starts, could lock the directory just when the test saves its own.
	f.Shell(founder, setup+" --new --etcd-version 3.6 --daily-snapshot=no", "0", "etcd serves")
	f.WantEtcdProgram(founder, etcdOfPackage("3.6"))

	debian.Shell(systemd.InstallEtcd)
	f.Shell(debian, setup+" --no-block", "0")
	f.WaitStatusText(debian, "install the package elastic-etcd-etcd-3.6")
	f.Shell(founder, admin+"etcdctl member list | wc -l | grep -x 1", "0")
	f.AddEtcdPackages(debian, "3.6")
	waitForMinor(f, debian, "3.6")
	(&systemd.ReadmeFleet{Fleet: f}).WantVoters(founder, debian)

	// An upgrade of Debian's package restarts etcd.
	debian.Shell(systemd.InstallEtcd)
	waitForMinor(f, debian, "3.6")
	f.Shell(debian, "elastic-etcd plan", "0", "etcd 3.6")

	debian.Shell("mv " + systemd.PackagesDir + "/3.6 /root")
	f.Shell(debian, "elastic-etcd restart --yes", "78", "elastic-etcd-etcd-3.6")
	debian.Reboot()
	f.WaitStatusText(debian, "this host last ran etcd 3.6")
	f.Shell(debian, "elastic-etcd check-config", "78", "install the package elastic-etcd-etcd-3.6")
	debian.Shell("mv /root/3.6 " + systemd.PackagesDir)
	waitForMinor(f, debian, "3.6")

	// The power fails just after an upgrade was recorded, and the new etcd exits before it opens the data.
	const begun = `echo '{"in_use":true,"minor":{"major":3,"minor":6},"upgrade":{"to":{"major":3,"minor":7}}}' >` + etcdRecord
	debian.Shell(begun + "; echo DAEMON_ARGS=--experimental-initial-corrupt-check >>/etc/default/etcd")
	debian.Reboot()
	waitForMinor(f, debian, "3.6")
	f.Shell(debian, "journalctl -b -u etcd | grep 'flag provided but not defined' && ! grep upgrade "+etcdRecord, "0")

	// The snapshot is restored with the etcdutl of a package, for the minor version that wrote the snapshot.
	f.Shell(founder, admin+"etcdctl put city Heidelberg && elastic-etcd snapshot save", "0")
	debian.PowerOff()
	f.Shell(founder, "systemctl stop etcd && sed -i 's/\"minor\":6/\"minor\":7/' "+etcdRecord+" && elastic-etcd restore --yes /var/backups/etcd", "0")
	f.Shell(founder, "cat "+etcdRecord+" && systemctl start etcd", "0", `"minor":{"major":3,"minor":6}`)
	waitForMinor(f, founder, "3.6")
	founder.Shell("mv /usr/bin/etcdctl " + systemd.PackagesDir + "/3.7")
	f.Shell(founder, admin+"etcdctl get city", "0", "Heidelberg")
}

// TestSystemdJoinWithDebiansEtcd sets up a new host with the README's package, which is too new for a
// cluster on Debian's etcd. The host joins once that etcd is installed, and etcdctl is still the package's.
func TestSystemdJoinWithDebiansEtcd(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	secret := newSecretText(f)
	founder, late := withMinors(f, secret), withMinors(f, secret, "3.6")
	setup := "elastic-etcd setup --secret-file etcd.secret --dead-after 1s --cluster-size 2 --hosts " + founder.Addr

	founder.Shell(systemd.InstallEtcd)
	f.Shell(founder, setup+" --new", "0", "etcd serves")
	f.Shell(late, setup+" --no-block", "0", "Created the unit")
	f.WaitStatusText(late, "the cluster has version 3.5")
	late.Shell(systemd.InstallEtcd)
	systemd.WaitActive(late)
	f.WantEtcdProgram(late, "/usr/bin/etcd")
	(&systemd.ReadmeFleet{Fleet: f}).WantVoters(founder, late)

	f.Shell(late, "elastic-etcd restart --yes", "0")
	f.WantEtcdProgram(late, "/usr/bin/etcd")
	late.Shell("cp /usr/bin/etcdctl " + systemd.PackagesDir + "/3.6") // the packages of the tests have no etcdctl
	f.Shell(late, `eval "$(elastic-etcd client env)"; command -v etcdctl`, "0", systemd.PackagesDir+"/3.6/etcdctl")
}

// newSecretText returns a new secret.
func newSecretText(f *systemd.Fleet) string {
	f.Helper()
	out, err := exec.Command(f.Elastic, "secret", "new").Output()
	if err != nil {
		f.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}
