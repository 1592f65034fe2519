package e2e

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/machine"
	"github.com/sttts/elastic-etcd/e2e/need"
)

const newMark = "/var/lib/elastic-etcd/etcd.service.new"

// newDebianSite is a fleet without a discovery service, for hosts with Debian's etcd.
func newDebianSite(t *testing.T) *fleet {
	t.Helper()
	t.Parallel()
	need.Programs(t, "setup", "etcdctl")
	f := &fleet{T: t, Site: machine.New(t, machine.Root(t, "trixie")), elastic: cluster.New(t).Binary()}
	f.SlowDHCP = true
	return f
}

// withPackage boots a machine that has the files of elastic-etcd's package and etcdctl, and no etcd yet.
func (f *fleet) withPackage() *machine.Machine {
	f.Helper()
	m := f.Machine()
	m.Copy(f.elastic, "/usr/bin/elastic-etcd")
	m.Link("/usr/bin/elastic-etcd", "/usr/lib/systemd/system-generators/elastic-etcd-generator")
	for _, unit := range []string{"maintain.service", "maintain.timer", "snapshot.service", "snapshot.timer"} {
		path := "/usr/lib/systemd/system/elastic-etcd-" + unit
		m.Copy("../contrib/systemd"+path, path)
	}
	etcdctl, _ := exec.LookPath("etcdctl")
	m.Copy(etcdctl, "/usr/bin/etcdctl")
	m.Boot()
	return m
}

// sh types a line as root in /root. It must end with this exit code, and print each of the parts.
func (f *fleet) sh(m *machine.Machine, line, code string, parts ...string) string {
	f.Helper()
	out := m.Run("bash", "-c", "unset TMPDIR; cd /root; { "+line+"\n} 2>&1; echo exit $?")
	f.Logf("%s# %s\n%s", m.Name, line, out)
	out, ended := strings.CutSuffix(strings.TrimSpace(out), "exit "+code)
	if !ended {
		f.Fatalf("want exit code %s", code)
	}
	for _, part := range parts {
		f.wantIn(out, part)
	}
	return out
}

// interruptedAt returns a line that presses Ctrl-C once a command has printed a text.
func interruptedAt(text, command string) string {
	return ": >/tmp/out; " + command + " >/tmp/out 2>&1 & while kill -0 $! && ! grep -q '" + text + "' /tmp/out; do sleep 0.2; done; " +
		"kill -INT $!; wait $!; code=$?; cat /tmp/out; (exit $code)"
}

// leavesNoTrace is sh for a line that must not change the host.
func (f *fleet) leavesNoTrace(m *machine.Machine, line, code string, parts ...string) {
	f.Helper()
	const look = `find /etc/elastic-etcd /var/lib/elastic-etcd /run/elastic-etcd-* -type f ! -path '*/history/*' -printf '%p %m %T@\n' 2>/dev/null | sort
		ls /var/lib/etcd/* 2>&1 || true; systemctl show -p InvocationID,UnitFileState etcd.service`
	before := m.Shell(look)
	f.sh(m, line, code, parts...)
	if after := m.Shell(look); after != before {
		f.Errorf("the host was\n%s\nand is\n%s", before, after)
	}
}

func waitUnmarked(m *machine.Machine) {
	m.WaitFor("--new to end", "etcd.service", func() error {
		if _, err := m.Try("test", "-e", newMark); err == nil {
			return errors.New("the mark is there")
		}
		return nil
	})
}

// useEtcd34 replaces Debian's etcd by one of the minor that Debian 12 has.
func (f *fleet) useEtcd34(m *machine.Machine) {
	f.Helper()
	etcd, err := etcds.Binary("3.4")
	if err != nil {
		f.Fatal(err)
	}
	m.Copy(etcd, "/usr/bin/etcd")
}

// etcdVariables prints those of the running etcd.
const etcdVariables = `tr '\0' '\n' </proc/$(systemctl show -P MainPID etcd)/environ`

// wantPriority checks the nice value and the I/O priority that the kernel has for etcd.
func (f *fleet) wantPriority(m *machine.Machine, nice, io string) {
	f.Helper()
	f.sh(m, `pid=$(systemctl show -P MainPID etcd); echo nice $(cut -d' ' -f19 /proc/$pid/stat), $(ionice -p $pid)`, "0", "nice "+nice+", "+io)
}

// wantOOMScoreAdjust checks that etcd has the value, if the machine may lower it.
func (f *fleet) wantOOMScoreAdjust(m *machine.Machine, want string) {
	f.Helper()
	f.sh(m, "systemctl show -p OOMScoreAdjust etcd", "0", "="+want+"\n")
	if _, err := m.Try("sh", "-c", "echo "+want+" >/proc/self/oom_score_adj"); err != nil {
		f.Log("NOT TESTED: the oom_score_adj of etcd, because this machine lacks CAP_SYS_RESOURCE")
		return
	}
	f.sh(m, "grep -x -e "+want+" /proc/$(systemctl show -P MainPID etcd)/oom_score_adj", "0")
}

// TestSystemdSetup takes one Debian host through all that setup may find there.
func TestSystemdSetup(t *testing.T) {
	f := newDebianSite(t)
	m := f.withPackage()
	f.sh(m, "elastic-etcd secret new >etcd.secret; elastic-etcd secret new >other.secret; chmod 644 etcd.secret", "0")
	setup := "elastic-etcd setup --secret-file etcd.secret --hosts " + m.Addr + " --new --dead-after 2s"
	f.leavesNoTrace(m, setup, "78", "there is no unit etcd.service", "apt install etcd-server")

	m.Shell(installEtcd)
	f.sh(m, "etcdctl put key value && etcdctl del key", "0")
	f.leavesNoTrace(m, setup, "78", "elastic-etcd adopt")
	m.Shell("systemctl mask --now etcd.service")
	f.leavesNoTrace(m, setup+" --dry-run", "0", "Would unmask etcd.service")
	refusal := f.sh(m, setup, "78", "elastic-etcd adopt")
	f.sh(m, "systemctl is-enabled etcd.service", "1", "masked")
	_, giveUp, _ := strings.Cut(refusal, "to give it up, run: ")
	f.sh(m, giveUp, "0")

	f.sh(m, "systemctl unmask etcd.service && systemctl start etcd.service && etcdctl endpoint health && etcdctl user list", "0")
	f.leavesNoTrace(m, setup+" --dry-run", "0", "Would stop the empty cluster", "ELASTIC_ETCD_CLUSTER_SIZE=1", "a snapshot every day", "other users can read the secret")
	f.leavesNoTrace(m, setup+" --join-strategy=all", "2", "-join-strategy")
	f.leavesNoTrace(m, strings.Replace(setup, m.Addr, m.Addr+":2379", 1), "2", "the port 2379, which is that for clients")
	f.sh(m, strings.Replace(setup, "etcd.secret", "<(cat etcd.secret)", 1), "0", "Archived", "every day in /var/backups/etcd", "etcd serves")
	f.sh(m, "ls /var/lib/etcd/default/member.package-*/wal; stat -c '%U %a' /etc/elastic-etcd/secret; systemctl is-active elastic-etcd-maintain.timer", "0", ".wal", "root 600")
	f.sh(m, etcdVariables, "0", "ETCD_AUTO_COMPACTION_RETENTION=1h\n")
	f.wantPriority(m, "0", "best-effort: prio 0") // the machine lacks CAP_SYS_NICE
	f.wantOOMScoreAdjust(m, "-900")
	f.sh(m, `systemctl is-enabled elastic-etcd-snapshot.timer && systemctl is-active elastic-etcd-snapshot.timer &&
		systemctl start elastic-etcd-snapshot.service && elastic-etcd snapshot check /var/backups/etcd &&
		stat -c '%U %a' /var/backups/etcd /var/backups/etcd/*`, "0", "is complete", "root 700\nroot 600")
	f.sh(m, "grep -rlF $(cat etcd.secret) /etc /run /var/lib /var/log", "0", "/etc/elastic-etcd/secret\n")
	waitUnmarked(m)

	f.leavesNoTrace(m, setup, "0", "Nothing was changed")
	f.leavesNoTrace(m, strings.Replace(setup, "etcd.secret", "- -o json", 1)+" <etcd.secret", "0", `"changed": false`, `"serves": true`)
	f.leavesNoTrace(m, strings.Replace(setup, "etcd.secret", "other.secret", 1), "78", "another secret", "Rotate")
	m.Shell("mv /etc/elastic-etcd/secret /root/installed.secret")
	f.leavesNoTrace(m, strings.Replace(setup, "etcd.secret", "other.secret", 1), "78", "--secret-file: the secret is that of another cluster")
	m.Shell("mv /root/installed.secret /etc/elastic-etcd/secret")

	// Without the timer and this line, the host is one from before the defaults.
	f.sh(m, setup+" --daily-snapshot=no && ! systemctl is-active elastic-etcd-snapshot.timer", "0", "Disabled and stopped")
	m.Shell("sed -i /PRIORITY/d " + configFile + "; systemctl daemon-reload")
	f.leavesNoTrace(m, setup+"; systemctl is-enabled elastic-etcd-snapshot.timer", "1", "Nothing was changed", "disabled")

	m.Shell("echo ETCD_LOG_LEVEL=warn >>" + configFile)
	started := show(m, "InvocationID")
	f.sh(m, "elastic-etcd setup --hosts "+m.Addr+",10.99.0.201,10.99.0.202", "0", "CLUSTER_SIZE=3", "ETCD_LOG_LEVEL=warn", "DEAD_AFTER=2s", "was not restarted")
	if show(m, "InvocationID") != started {
		t.Error("setup has restarted etcd")
	}
	f.leavesNoTrace(m, "elastic-etcd status", "3", "waits for a restart: settings have changed: log-level, priority")
	f.leavesNoTrace(m, "elastic-etcd restart --if-changed", "78", "--yes")
	f.leavesNoTrace(m, "echo ETCD_HEARTBEAT_INTERVAL=fast >/etc/default/etcd; elastic-etcd restart --yes", "78", "its next start would fail", "ETCD_HEARTBEAT_INTERVAL")
	f.sh(m, "rm /etc/default/etcd; elastic-etcd restart --if-changed --yes", "0", "restarted etcd.service")
	f.leavesNoTrace(m, "elastic-etcd restart --if-changed", "0", "nothing to do")
	f.sh(m, etcdVariables, "0", "ETCD_AUTO_COMPACTION_RETENTION=1h\n")
	f.wantPriority(m, "0", "none")
}

// TestSystemdSetupAnyOrder sets two founders up long after one another. The first one reboots while
// it watches, and again while its etcd waits. It has Fedora's settings, and the second a YAML file.
// Only the first may raise etcd's priority, and only the second has pre-vote, on etcd 3.4.
func TestSystemdSetupAnyOrder(t *testing.T) {
	f := newDebianSite(t)
	first, second := f.withPackage(), f.withPackage()
	secret := first.Run("elastic-etcd", "secret", "new")
	for m, settings := range map[*machine.Machine]string{first: fedoraSettings, second: "ETCD_CONFIG_FILE=/etc/etcd.yml\n"} {
		m.Shell("systemctl mask etcd.service; " + installEtcd)
		f.useEtcd34(m)
		put(m, "/etc/default/etcd", settings)
		put(m, "/etc/etcd.yml", "data-dir: /var/lib/etcd/default\n")
		put(m, "/root/etcd.secret", secret)
	}
	setup := "elastic-etcd setup --secret-file etcd.secret --hosts a=" + first.Name + ",b=" + second.Name + " --new --dead-after "

	put(first, "/etc/keep-sys-nice", "")
	put(second, "/etc/systemd/system/etcd.service.d/00-own.conf", "[Service]\nNice=1\nOOMScoreAdjust=100\n")

	f.sh(first, interruptedAt("founding it in", setup+"1m --pre-vote=no --daily-snapshot=no"), "75", "Unmasked", "founding it in", "goes on trying")
	f.says(first, "leave out --new")
	f.leavesNoTrace(first, setup+"1m --no-block", "0", "Nothing was changed")
	f.sh(first, "elastic-etcd setup --no-block", "0", "may not found")
	f.says(first, "waiting (unreachable)")
	f.sh(first, interruptedAt("run setup again with --new", "elastic-etcd setup"), "75", "run setup again with --new")
	f.sh(first, setup+"3s --no-block", "0", "may found")
	first.Reboot()
	f.says(first, "is starting a new election")
	first.Reboot()

	f.sh(second, setup+"1s", "0", "etcd serves")
	f.sh(second, "cat /run/elastic-etcd/etcd.service.yml", "0", "auto-compaction-retention: 1h", "pre-vote: true")
	f.sh(first, setup+"3s", "0", "Nothing was changed", "etcd serves")
	(&readmeSite{fleet: f}).wantVoters(first, second)
	f.sh(first, etcdVariables+" | grep ^ETCD_PRE_VOTE || systemctl is-enabled elastic-etcd-snapshot.timer", "1", "disabled")
	f.wantPriority(first, "-10", "best-effort: prio 0")
	f.wantPriority(second, "1", "best-effort: prio 0")
	f.wantOOMScoreAdjust(second, "100")
}

// fedoraSettings are the lines of Fedora's /etc/etcd/etcd.conf that are no comments.
const fedoraSettings = `ETCD_NAME=default
ETCD_DATA_DIR="/var/lib/etcd/default.etcd"
ETCD_LISTEN_CLIENT_URLS="http://localhost:2379"
ETCD_ADVERTISE_CLIENT_URLS="http://localhost:2379"
`

// TestSystemdSetupByToken needs no list, and leaves a cluster alone that has another data dir.
func TestSystemdSetupByToken(t *testing.T) {
	f := newFleet(t, "/")
	m := f.install()
	m.Boot()
	setup := "elastic-etcd setup --secret-file etcd.secret --data-dir /var/lib/etcd/new --new --discovery " + f.token(1)
	f.sh(m, `umask 077; elastic-etcd secret new >etcd.secret; echo ETCD_INITIAL_ADVERTISE_PEER_URLS=http://`+m.Addr+`:2380 >/etc/default/etcd; systemctl start etcd`, "0")
	_, giveUp, _ := strings.Cut(f.sh(m, setup, "78", "/var/lib/etcd/default", "elastic-etcd adopt"), "to give it up, run: ")
	f.sh(m, "rm /etc/default/etcd; "+giveUp, "0")
	f.sh(m, setup, "0", "Enabled etcd.service", "etcd serves", "elastic-etcd-maintain.timer is not-found")
	f.sh(m, "elastic-etcd status; test ! -e "+newMark, "0", "https://"+m.Addr+":2380")
}
