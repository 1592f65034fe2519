package setup

import (
	"os/exec"
	"regexp"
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
	waits(b, right+" --new", "has another secret than this host")
	f.Shell(b, "elastic-etcd setup --no-block", "0", "no longer allowed to bootstrap")
	f.ShellWithoutChange(a, setup+"etcd.secret --dry-run --new", "0", "keep the former secret")
	f.Shell(a, setup+"etcd.secret --no-block --new", "0", "Kept the former secret")
	f.Shell(a, "cmp /etc/elastic-etcd/secret.replaced-* wrong.secret", "0")
	waits(a, "elastic-etcd setup --new", "nothing answers")

	waits(a, right+" --new", "run setup with --new on every initial member")
	waits(b, right, "run setup again with --new")
	f.Shell(b, "elastic-etcd status", "75", "this host has no --new", "elastic-etcd setup --new")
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
	warning := f.Shell(a, setup+"wrong.secret --no-block --new --hosts "+a.Addr, "0", "despite --new")
	f.Shell(a, regexp.MustCompile(`elastic-etcd repair --fresh-start.*`).FindString(warning), "0")
	f.Shell(a, setup+"wrong.secret --new --hosts "+a.Addr, "0", "etcd serves")
	f.Shell(a, setup+"wrong.secret --new --hosts "+a.Addr+","+b.Addr, "0", "stays in it despite --new")
}

// TestSystemdSetupWithAnotherList corrects the host list of an initial member, for which the others wait.
func TestSystemdSetupWithAnotherList(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := withEtcd(f, 3)
	a, b, c := hosts[0], hosts[1], hosts[2]
	setup := "elastic-etcd setup --dead-after 1s --secret-file etcd.secret --new --hosts " + a.Addr + "," + b.Addr + "," + c.Addr
	f.Shell(c, strings.Replace(setup, b.Addr, "10.99.0.201", 1)+" --no-block", "0")
	f.Shell(b, setup+" --no-block", "0")
	f.Shell(a, systemd.InterruptedAt("another list", setup), "75", "another list", c.Addr)
	f.Shell(c, setup, "0", "etcd serves")
	(&systemd.ReadmeFleet{Fleet: f}).WantVoters(a, b, c)
}

// TestSystemdSetupAgainAfterWipe follows what setup prints on the hosts of a test cluster that have lost their data.
func TestSystemdSetupAgainAfterWipe(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := withEtcd(f, 2)
	fleet := &systemd.ReadmeFleet{Fleet: f}
	setup := "elastic-etcd setup --secret-file etcd.secret --new --hosts " + hosts[0].Addr + "," + hosts[1].Addr
	const clusterID = `elastic-etcd status -o json | grep -m1 '"id"'`

	f.Shell(hosts[0], setup+" --no-block", "0")
	f.Shell(hosts[1], setup, "0", "etcd serves")
	fleet.WantVoters(hosts...)
	first := hosts[1].Shell(clusterID)
	snapshots := hosts[1].Shell("elastic-etcd snapshot save >/dev/null 2>&1; ls /var/backups/etcd/*.db")
	for _, m := range hosts {
		m.Shell("systemctl kill -s KILL etcd; systemctl stop etcd; rm -r /var/lib/etcd/*")
	}

	var line string
	for _, m := range hosts {
		warning := f.Shell(m, setup+" --no-block", "0", "despite --new")
		line = regexp.MustCompile(`elastic-etcd repair --fresh-start.*`).FindString(warning)
		f.WaitStatusText(m, "waiting (founder-has-past)")
	}

	f.Shell(hosts[0], line, "0")
	f.WaitStatusText(hosts[0], "waiting (founders-unproven)")
	f.Shell(hosts[1], line, "0")
	fleet.WantVoters(hosts...)
	if second := hosts[1].Shell(clusterID); second == first {
		t.Errorf("both bootstraps have %s", first)
	}

	f.Shell(hosts[1], "ls "+strings.Join(strings.Fields(snapshots), " "), "0")
	f.Shell(hosts[1], line, "78", "nothing is changed")
	f.Shell(hosts[1], "systemctl is-active etcd", "0")
}

// TestSystemdBootstrapBeginsAgain lets a host lose its disk after the other one has started etcd.
func TestSystemdBootstrapBeginsAgain(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := withEtcd(f, 2)
	a, b := hosts[0], hosts[1]
	setup := "elastic-etcd setup --no-block --secret-file etcd.secret --new --hosts " + a.Addr + "," + b.Addr
	const delay = "/etc/systemd/system/etcd.service.d/zz-late.conf"

	systemd.PutFile(b, delay, "[Service]\nExecStartPre=/bin/sleep infinity\n")
	for _, m := range hosts {
		f.Shell(m, setup, "0")
	}
	systemd.RetryScript(a, "ls /var/lib/etcd/default/member/wal/*.wal")

	b.Shell("systemctl stop etcd; rm -r /var/lib/etcd/* " + delay + "; systemctl daemon-reload; systemctl start --no-block etcd")
	f.WaitStatusText(b, "waiting (founders-differ)")
	a.Shell("systemctl start elastic-etcd-maintain.service || true")
	(&systemd.ReadmeFleet{Fleet: f}).WantVoters(a, b)
	f.Shell(a, "ls /var/lib/etcd/default/member.unformed-*/wal", "0", ".wal")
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
