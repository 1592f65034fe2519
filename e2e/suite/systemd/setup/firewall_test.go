package setup

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// unpackFirewalls installs the packages in /root/debs without their scripts, and does what those would.
const unpackFirewalls = `for deb in /root/debs/*.deb; do dpkg-deb --fsys-tarfile $deb | tar -x -C / --keep-directory-symlink; done
cd /usr/share/polkit-1/actions && ln -sf org.fedoraproject.FirewallD1.server.policy.choice org.fedoraproject.FirewallD1.policy
cp /usr/share/ufw/iptables/*.rules /usr/share/ufw/ufw.conf /etc/ufw/
systemctl daemon-reload && systemctl reload dbus`

// withFirewalls boots two hosts with the same secret and our package of etcd. The second also has
// Debian's firewalld and ufw, both inactive. They are not installed on the machine that runs the
// tests, whose ports they would close.
func withFirewalls(t *testing.T) (f *systemd.Fleet, open, guarded *machine.Machine) {
	slots.Parallel(t)
	need.Programs(t, "a firewall", "etcdctl", "dpkg-deb", "nft", "iptables", "pkaction")
	cache, _ := etcds.CacheDir()
	debs, _ := filepath.Glob(filepath.Join(cache, "../debian/firewalls/*.deb"))
	if len(debs) == 0 {
		t.Skip("NOT TESTED: this needs Debian's packages of firewalld and ufw (.ci/run downloads them)")
	}

	etcd, err := etcds.Binary("3.6")
	if err != nil {
		t.Fatal(err)
	}

	f = &systemd.Fleet{T: t, Site: machine.New(t, "/"), Elastic: cluster.New(t).Binary()}
	open, guarded = f.BootWithIdleTimer(), f.BootWithIdleTimer()
	secret := open.Run("elastic-etcd", "secret", "new")
	for _, m := range []*machine.Machine{open, guarded} {
		m.Copy(etcd, systemd.PackagesDir+"/3.6/etcd")
		systemd.PutFile(m, "/root/etcd.secret", secret)
		m.Shell("chmod 600 /root/etcd.secret")
	}

	for _, deb := range debs {
		guarded.Copy(deb, "/root/debs/"+filepath.Base(deb))
	}

	guarded.Shell(unpackFirewalls)
	return f, open, guarded
}

// cachingWrapper runs the program that it replaces once for each list of arguments, and repeats that output.
const cachingWrapper = `#!/bin/sh
saved="$0.out $*"
test -e "$saved" || { out=$("$0.real" "$@") && echo "$out" >"$saved"; } || exit
exec cat "$saved"
`

// doctorNamesClosedFirewall gives doctor the output that firewall-cmd and ufw have just printed for check-config.
// While the machine is busy, these Python programs never answer within the five seconds of doctor.
func doctorNamesClosedFirewall(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	const forBoth = "for program in /usr/bin/firewall-cmd /usr/sbin/ufw; do "
	systemd.PutFile(m, "/root/wrapper", cachingWrapper)
	m.Shell(forBoth + "mv $program $program.real; install /root/wrapper $program; done")
	f.Shell(m, "elastic-etcd check-config", "0", "firewalld has closed")
	f.AwaitFindings(m, "(firewall-closed)")
	m.Shell(forBoth + `ls "$program.out"*; mv $program.real $program; done`)
}

// remedyIn returns the command that an output suggests for a purpose.
func remedyIn(f *systemd.Fleet, purpose, out string) string {
	f.Helper()
	match := regexp.MustCompile(purpose + `, run:\s+(.*)`).FindStringSubmatch(out)
	if match == nil {
		f.Fatalf("no command follows %q", purpose)
	}
	return match[1]
}

// TestSystemdSetupOnRHEL joins a host that is behind a real firewall, and on which the unit that runs promote cannot
// start.
func TestSystemdSetupOnRHEL(t *testing.T) {
	f, first, m := withFirewalls(t)
	setup := "elastic-etcd setup --dead-after 1s --secret-file etcd.secret --cluster-size 2 --hosts " + first.Addr
	f.Shell(first, "elastic-etcd setup --dead-after 1s --secret-file etcd.secret --new --hosts "+first.Addr, "0", "etcd serves")
	f.Shell(first, "elastic-etcd resize 2", "0")
	connect := fmt.Sprintf("timeout 2 bash -c ': </dev/tcp/%s/2379 && : </dev/tcp/%[1]s/2380' || false", m.Addr)

	m.Shell("systemctl start firewalld && systemctl mask " + systemd.PromotionUnit)
	f.Shell(m, setup+" --dry-run", "0", "firewalld has closed TCP ports 2379 and 2380", "--permanent --zone=public")
	f.Shell(m, setup+" --no-block", "0", "firewalld has closed")
	systemd.WaitActive(m)
	f.Shell(first, connect, "1")
	f.Shell(m, systemd.InterruptedAt("not a voter yet", setup), "75", "is not a voter yet")
	f.AwaitFindings(m, "(learner-stays)")
	doctorNamesClosedFirewall(f, m)
	f.Shell(m, "systemctl start elastic-etcd-maintain.service && elastic-etcd status", "3", "2 of 2 voters healthy")

	f.Shell(m, remedyIn(f, "To open the firewall", f.Shell(m, setup, "0", "etcd serves, but firewalld has closed")), "0")
	f.Shell(first, connect, "0")
	m.Shell("firewall-cmd --permanent --remove-port=2380/tcp")
	f.Shell(m, "elastic-etcd check-config", "0", "keeps TCP port 2380 open only until")
	f.Shell(m, setup+" --open-firewall && firewall-cmd --reload", "0", "Opened the firewall", "etcd serves clients.")
	f.Shell(first, connect, "0")

	m.Shell("systemctl stop firewalld && ufw --force enable")
	f.Shell(first, connect, "1")
	f.Shell(m, remedyIn(f, "To open the firewall", f.Shell(m, "elastic-etcd check-config", "0", "ufw has closed")), "0")
	f.Shell(first, connect, "0")
	if out := f.Shell(m, setup, "0", "etcd serves clients."); strings.Contains(out, "firewall") {
		t.Error("setup warns of a firewall that is open")
	}

	m.Shell("ufw disable && nft 'add table inet own; add chain inet own in { type filter hook input priority 0; }; add rule inet own in tcp dport 2380 reject with tcp reset'")
	m.Shell("systemctl restart etcd")
	f.Shell(m, setup, "0", "etcd serves, but no other member has connected")
}

// TestSystemdSetupHealthPort checks that setup reports a firewall that blocks the health check of a group, with and
// without --open-firewall, and that a rule for the checker's network ends the warning.
func TestSystemdSetupHealthPort(t *testing.T) {
	f, checker, m := withFirewalls(t)
	const warning = "fail its health check, and "
	setup := "elastic-etcd setup --dead-after 1s --secret-file etcd.secret --hosts " + m.Addr
	check := "curl -fsS -m 2 http://" + m.Addr + ":2381/readyz || false"
	m.Shell("mkdir -p " + systemd.ConfigFile + ".d; echo ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381 >" + systemd.ConfigFile + ".d/health.conf")
	f.Shell(m, setup+" --new", "0", "etcd serves")

	m.Shell("systemctl start firewalld")
	out := f.Shell(m, setup+" --group --open-firewall", "0", warning+"firewalld has closed TCP port 2381")
	f.Shell(checker, check, "1")
	f.Shell(m, remedyIn(f, "To admit everyone", out), "0")
	f.Shell(checker, check, "0")

	m.Shell("systemctl stop firewalld && ufw --force enable")
	f.Shell(m, setup+" --group --no-block", "0", warning+"ufw has closed TCP port 2381")
	f.Shell(m, "elastic-etcd check-config", "0", warning+"ufw has closed TCP port 2381")
	m.Shell("ufw allow proto tcp from " + checker.Addr + " to any port 2381")
	f.Shell(checker, check, "0")
	if out := f.Shell(m, "elastic-etcd check-config", "0"); strings.Contains(out, warning) {
		t.Errorf("the checker is admitted, but check-config says: %s", out)
	}
}
