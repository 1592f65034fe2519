package setup

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// withEtcd boots hosts that have a masked etcd and the same etcd.secret.
func withEtcd(f *systemd.Fleet, n int) (hosts []*machine.Machine) {
	f.Helper()
	for range n {
		hosts = append(hosts, f.BootWithIdleTimer())
	}
	secret := hosts[0].Run("elastic-etcd", "secret", "new")
	for _, m := range hosts {
		m.Shell("systemctl mask etcd.service; " + systemd.InstallEtcd)
		systemd.PutFile(m, "/root/etcd.secret", secret)
		m.Shell("chmod 600 /root/etcd.secret")
	}
	return hosts
}

// TestSystemdSetupMistakes bootstraps a cluster after a series of mistakes: a wrong secret, a mistyped host list, a
// forgotten --new and a closed port. setup must name each mistake, and running the corrected command must be enough to
// fix it.
func TestSystemdSetupMistakes(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := withEtcd(f, 2)
	a, b := hosts[0], hosts[1]
	const setup = "elastic-etcd setup --dead-after 1s --secret-file "
	right := setup + "etcd.secret --hosts " + a.Addr + "," + b.Addr
	waits := func(m *machine.Machine, line, cause string, parts ...string) {
		t.Helper()
		f.Shell(m, systemd.InterruptedAt(cause, line), "75", append(parts, cause)...)
	}

	a.Shell("umask 077; elastic-etcd secret new >/root/wrong.secret")
	waits(a, setup+"wrong.secret --new --hosts "+a.Addr+",10.99.0.201", "At 10.99.0.201, nothing answers", "stops if either")
	f.Shell(b, right+" --new", "78", "or this host has the wrong secret")
	f.ShellWithoutChange(a, setup+"etcd.secret --dry-run --new", "0", "keep the former secret")
	f.Shell(a, setup+"etcd.secret --no-block --new", "0", "Kept the former secret")
	f.Shell(a, "cmp /etc/elastic-etcd/secret.replaced-* wrong.secret; echo $?; ls /var/lib/etcd/default", "0", "0\n", "member\n")
	waits(a, "elastic-etcd setup", "nothing answers")
	f.Shell(a, "elastic-etcd status", "75", "has not formed yet")

	waits(a, right+" --new", "run setup with --new on every initial member", "a cluster that never formed")
	f.Shell(a, "ls /var/lib/etcd/default/member.unformed-*/wal", "0", ".wal")
	waits(b, right, "was started without --new")
	firewall := func(verb string) {
		argv := append(a.InNetwork(), "ip", "rule", verb, "to", b.Addr, "dport", "2380", "prohibit")
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%q: %v: %s", argv, err, out)
		}
	}

	firewall("add")
	waits(a, right+" --new", "port 2380 is closed", "Nothing was changed")
	firewall("del")
	f.Shell(b, right+" --new", "0", "etcd serves")
	(&systemd.ReadmeFleet{Fleet: f}).WantVoters(a, b)

	// Once the cluster has formed, only the printed command abandons its data.
	a.Shell("systemctl stop etcd")
	f.ShellWithoutChange(a, setup+"wrong.secret", "78", "is a member of a cluster")
	_, giveUp, _ := strings.Cut(f.Shell(a, setup+"wrong.secret", "78"), "abandon the data of this host, run: ")
	b.Shell("systemctl stop etcd")
	f.Shell(a, giveUp, "0")
	f.Shell(a, setup+"wrong.secret --new --hosts "+a.Addr, "0", "etcd serves")
	f.Shell(a, setup+"wrong.secret --new --hosts "+a.Addr+","+b.Addr, "0", "stays in it despite --new")
}

// TestSystemdSetupAfterTheOthers corrects the host list of an initial member after the others have bootstrapped the
// cluster without it.
func TestSystemdSetupAfterTheOthers(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := withEtcd(f, 3)
	a, b, c := hosts[0], hosts[1], hosts[2]
	setup := "elastic-etcd setup --dead-after 1s --secret-file etcd.secret --new --hosts " + a.Addr + "," + b.Addr + "," + c.Addr
	f.Shell(c, systemd.InterruptedAt("etcd is running", strings.Replace(setup, b.Addr, "10.99.0.201", 1)), "75", "etcd is running")
	f.Shell(a, systemd.InterruptedAt("another list", setup), "75", "another list")
	c.Shell("systemctl stop etcd")
	f.Shell(b, setup, "0", "etcd serves")
	f.Shell(c, "elastic-etcd status", "78", "ANOTHER cluster", "setup again")
	f.Shell(c, setup, "0", "a cluster that never formed", "etcd serves")
	(&systemd.ReadmeFleet{Fleet: f}).WantVoters(a, b, c)
}

// TestSystemdSetupForRestore prepares new hosts for a snapshot, as the manual does. One reboots before
// the restore.
func TestSystemdSetupForRestore(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := withEtcd(f, 2)
	old, m := hosts[0], hosts[1]
	m.Shell("systemctl unmask etcd.service && systemctl start etcd.service")
	old.Shell("systemctl unmask etcd.service && systemctl start etcd.service && etcdctl put key saved && etcdctl snapshot save /root/etcd.db")
	systemd.PutFile(m, "/root/etcd.db.gz64", old.Shell("gzip </root/etcd.db | base64"))
	m.Shell("base64 -d /root/etcd.db.gz64 | gunzip >/root/etcd.db")
	old.Shell("systemctl stop etcd.service && mv /var/lib/etcd/default/member /var/lib/etcd/default/member.old")

	setup := "elastic-etcd setup --dead-after 1s --secret-file etcd.secret --hosts " + old.Addr + "," + m.Addr
	m.Shell("mkdir -p /etc/elastic-etcd; umask 077; elastic-etcd secret new >/etc/elastic-etcd/secret") // as from wrong user data
	_, restore, _ := strings.Cut(f.Shell(m, setup+" --no-start", "0", "Archived", "Kept the former secret"), "on this host, run:")
	f.Shell(m, "systemctl is-active etcd", "3", "inactive")
	f.ShellWithoutChange(m, setup+" --no-start", "0", "Nothing was changed")
	m.Reboot()
	f.WaitStatusText(m, "waiting (unreachable)")
	f.Shell(m, strings.Replace(restore, "/var/backups/etcd", "etcd.db", 1), "0")
	f.Shell(old, setup, "0", "etcd serves")
	(&systemd.ReadmeFleet{Fleet: f}).WantVoters(old, m)
	tls := "/var/lib/elastic-etcd/tls/"
	f.Shell(old, "etcdctl --endpoints=https://"+old.Addr+":2379 --cacert="+tls+"ca.pem --cert="+tls+"admin.pem --key="+tls+"admin-key.pem get key", "0", "saved")
}

// TestSystemdSetupTooEarly runs setup as early as user data may run it: before the disk is attached, and before the
// name is in DNS.
func TestSystemdSetupTooEarly(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	m := withEtcd(f, 1)[0]
	systemd.PutFile(m, "/etc/systemd/system/data.mount", "[Unit]\nAssertPathExists=/run/attached\n[Mount]\nWhat=/disk\nWhere=/data\nOptions=bind\n")
	m.Shell("mkdir /data; install -d -o etcd /disk; systemctl daemon-reload")
	const setup = "elastic-etcd setup --dead-after 1s --secret-file etcd.secret --hosts etcd.group.test --cluster-size 1 --data-dir /data --new"
	f.ShellWithoutChange(m, setup+" --no-block --join-strategy=all", "2", "--join-strategy")
	f.Shell(m, setup+" --no-block", "0", "has no address in DNS", "not mounted")
	f.Shell(m, systemd.InterruptedAt("Waiting for the network and the disks", setup), "75", "keeps trying")
	m.Shell("touch /run/attached")
	f.WaitStatusText(m, "has no address in DNS")

	// A lifecycle hook follows in runcmd, which cloud-final.service runs after multi-user.target.
	hook := "systemd-run --wait --pipe --same-dir -p Type=oneshot -p After=multi-user.target " + setup
	f.Shell(m, ": >/tmp/out; "+hook+" >/tmp/out 2>&1 & while kill -0 $! && ! grep -q 'Nothing was changed' /tmp/out; do sleep 0.2; done; "+
		"echo "+m.Addr+" etcd.group.test >>/etc/hosts; wait $!; code=$?; cat /tmp/out; (exit $code)", "0", "etcd serves")
	f.Shell(m, "ls /disk", "0", "member")
}
