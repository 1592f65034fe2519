package setup

import (
	"path"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// etcdVariables is a command that prints the environment of the running etcd.
const etcdVariables = `tr '\0' '\n' </proc/$(systemctl show -P MainPID etcd)/environ`

// wantPriority checks the nice value and the I/O priority that the kernel has for etcd.
func wantPriority(f *systemd.Fleet, m *machine.Machine, nice, io string) {
	f.Helper()
	f.Shell(m, `pid=$(systemctl show -P MainPID etcd); echo nice $(cut -d' ' -f19 /proc/$pid/stat), $(ionice -p $pid)`, "0", "nice "+nice+", "+io)
}

// wantOOMScoreAdjust checks that etcd has the value, if the machine may lower it.
func wantOOMScoreAdjust(f *systemd.Fleet, m *machine.Machine, want string) {
	f.Helper()
	f.Shell(m, "systemctl show -p OOMScoreAdjust etcd", "0", "="+want+"\n")
	if _, err := m.Try("sh", "-c", "echo "+want+" >/proc/self/oom_score_adj"); err != nil {
		f.Log("NOT TESTED: the oom_score_adj of etcd, because this machine lacks CAP_SYS_RESOURCE")
		return
	}
	f.Shell(m, "grep -x -e "+want+" /proc/$(systemctl show -P MainPID etcd)/oom_score_adj", "0")
}

// TestSystemdSetup runs setup on one Debian host, in each state in which it may find a host.
func TestSystemdSetup(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	m := f.BootWithIdleTimer()
	f.Shell(m, "elastic-etcd secret new >etcd.secret; elastic-etcd secret new >other.secret; chmod 644 etcd.secret", "0")
	setup := "elastic-etcd setup --secret-file etcd.secret --hosts " + m.Addr + " --new --dead-after 2s"
	f.ShellWithoutChange(m, setup, "78", "there is no unit etcd.service", "apt install etcd-server")

	m.Shell(systemd.InstallEtcd)
	f.Shell(m, "etcdctl put key value && etcdctl del key", "0")
	f.ShellWithoutChange(m, setup, "78", "elastic-etcd adopt")
	m.Shell("systemctl mask --now etcd.service")
	f.ShellWithoutChange(m, setup+" --dry-run", "0", "Would unmask etcd.service")
	refusal := f.Shell(m, setup, "78", "elastic-etcd adopt")
	f.Shell(m, "systemctl is-enabled etcd.service", "1", "masked")
	_, giveUp, _ := strings.Cut(refusal, "to abandon it, run: ")
	f.Shell(m, giveUp, "0")

	f.Shell(m, "systemctl unmask etcd.service && systemctl start etcd.service && etcdctl endpoint health && etcdctl user list", "0")
	f.ShellWithoutChange(m, setup+" --dry-run", "0", "Would stop the empty cluster", "ELASTIC_ETCD_CLUSTER_SIZE=1", "frequent and daily snapshots", "other users can read the secret")
	f.ShellWithoutChange(m, setup+" --join-strategy=all", "2", "-join-strategy")
	f.ShellWithoutChange(m, strings.Replace(setup, m.Addr, m.Addr+":2379", 1), "2", "the port 2379, which is the client port")
	f.Shell(m, strings.Replace(setup, "etcd.secret", "<(cat etcd.secret)", 1), "0", "Archived", "daily snapshots go to /var/backups/etcd", "etcd serves")
	f.Shell(m, "ls /var/lib/etcd/default/member.package-*/wal; stat -c '%U %a' /etc/elastic-etcd/secret; systemctl is-active elastic-etcd-maintain.timer", "0", ".wal", "root 600")
	f.Shell(m, etcdVariables, "0", "ETCD_AUTO_COMPACTION_RETENTION=1h\n")
	wantPriority(f, m, "0", "best-effort: prio 0") // the machine lacks CAP_SYS_NICE
	wantOOMScoreAdjust(f, m, "-900")
	f.Shell(m, `systemctl is-enabled elastic-etcd-snapshot.timer && systemctl is-active elastic-etcd-snapshot.timer &&
		systemctl start elastic-etcd-snapshot.service && elastic-etcd snapshot check /var/backups/etcd &&
		stat -c '%U %a' /var/backups/etcd /var/backups/etcd/*`, "0", "is complete", "root 700\nroot 600")
	f.Shell(m, "grep -rlF $(cat etcd.secret) /etc /run /var/lib /var/log", "0", "/etc/elastic-etcd/secret\n")
	systemd.WaitPermitRemoved(m)

	f.ShellWithoutChange(m, setup, "0", "Nothing was changed")
	f.ShellWithoutChange(m, strings.Replace(setup, "etcd.secret", "- -o json", 1)+" <etcd.secret", "0", `"changed": false`, `"serves": true`)
	f.ShellWithoutChange(m, strings.Replace(setup, "etcd.secret", "other.secret", 1), "78", "another secret", "Rotate")
	m.Shell("mv /etc/elastic-etcd/secret /root/installed.secret")
	f.ShellWithoutChange(m, strings.Replace(setup, "etcd.secret", "other.secret", 1), "78", "--secret-file: the secret belongs to another cluster")
	m.Shell("mv /root/installed.secret /etc/elastic-etcd/secret")

	// Without the timer and this line, the host looks like one that was set up before setup had these defaults.
	f.Shell(m, setup+" --daily-snapshot=no && ! systemctl is-active elastic-etcd-snapshot.timer", "0", "Disabled and stopped")
	m.Shell("sed -i /PRIORITY/d " + systemd.ConfigFile + "; systemctl daemon-reload")
	f.ShellWithoutChange(m, setup+"; systemctl is-enabled elastic-etcd-snapshot.timer", "1", "Nothing was changed", "disabled")

	m.Shell("echo ETCD_LOG_LEVEL=warn >>" + systemd.ConfigFile)
	started := systemd.EtcdProperty(m, "InvocationID")
	f.Shell(m, "elastic-etcd setup --hosts "+m.Addr+",10.99.0.201,10.99.0.202", "0", "CLUSTER_SIZE=3", "ETCD_LOG_LEVEL=warn", "DEAD_AFTER=2s", "was not restarted")
	if systemd.EtcdProperty(m, "InvocationID") != started {
		t.Error("setup has restarted etcd")
	}

	f.ShellWithoutChange(m, "elastic-etcd status", "3", "waits for a restart: settings have changed: log-level, priority")
	f.ShellWithoutChange(m, "elastic-etcd restart --if-changed", "78", "--yes")
	f.ShellWithoutChange(m, "echo ETCD_HEARTBEAT_INTERVAL=fast >/etc/default/etcd; elastic-etcd restart --yes", "78", "its next start would fail", "ETCD_HEARTBEAT_INTERVAL")
	f.Shell(m, "rm /etc/default/etcd; elastic-etcd restart --if-changed --yes", "0", "etcd.service has restarted")
	f.ShellWithoutChange(m, "elastic-etcd restart --if-changed", "0", "Nothing to do")
	f.Shell(m, etcdVariables, "0", "ETCD_AUTO_COMPACTION_RETENTION=1h\n")
	wantPriority(f, m, "0", "none")
	uploadToBucket(f, m)
}

// uploadToBucket adds a bucket to a host that is set up, and lets the timer's service upload to it.
func uploadToBucket(f *systemd.Fleet, m *machine.Machine) {
	key, err := agekeys.NewClassic()
	if err != nil {
		f.Fatal(err)
	}

	url := "'" + f.ServeBucket().Location("etcd").String() + "'"
	m.Shell("echo " + key.String() + " >/root/backup.key; echo " + key.Recipient().String() + " >/etc/recipient")
	m.Shell("systemctl set-environment AWS_EC2_METADATA_DISABLED=true")
	setup := "AWS_EC2_METADATA_DISABLED=true elastic-etcd setup --snapshot-bucket " + url
	f.ShellWithoutChange(m, setup, "2", "only encrypted snapshots are uploaded")
	f.Shell(m, "cd /etc; "+setup+" --snapshot-recipient recipient", "0", "ELASTIC_ETCD_SNAPSHOT_RECIPIENT=/etc/recipient", "no keys for the bucket")
	systemd.PutFile(m, bucket.DefaultCredentialsFile, fakes3.CredentialsFile)
	f.Shell(m, setup+" >/tmp/out && ! grep 'cannot be used' /tmp/out", "0")
	f.Shell(m, "elastic-etcd check-config && systemctl start elastic-etcd-snapshot.service", "0")
	f.Shell(m, "env -i AWS_EC2_METADATA_DISABLED=true /usr/bin/elastic-etcd snapshot check --identity /root/backup.key "+url, "0", "is complete")
}

// TestSystemdSetupAnyOrder sets up two initial members, the second long after the first. The first one reboots while it
// is still checking for an existing cluster, and again while its etcd waits for the other. It has Fedora's settings,
// and the second has a YAML file. Both run etcd 3.4. Only the first may raise etcd's priority, and only the second has
// pre-vote.
func TestSystemdSetupAnyOrder(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	first, second := f.BootWithIdleTimer(), f.BootWithIdleTimer()
	secret := first.Run("elastic-etcd", "secret", "new")
	for m, settings := range map[*machine.Machine]string{first: fedoraSettings, second: "ETCD_CONFIG_FILE=/etc/etcd.yml\n"} {
		m.Shell("systemctl mask etcd.service; " + systemd.InstallEtcd)
		f.UseEtcd34(m)
		systemd.PutFile(m, "/etc/default/etcd", settings)
		systemd.PutFile(m, "/etc/etcd.yml", "data-dir: /var/lib/etcd/default\n")
		systemd.PutFile(m, "/root/etcd.secret", secret)
	}

	setup := "elastic-etcd setup --secret-file etcd.secret --hosts a=" + first.Name + ",b=" + second.Name + " --new --dead-after "

	systemd.PutFile(first, "/etc/keep-sys-nice", "")
	systemd.PutFile(second, "/etc/systemd/system/etcd.service.d/00-own.conf", "[Service]\nNice=1\nOOMScoreAdjust=100\n")

	f.Shell(first, systemd.InterruptedAt("all listed hosts", setup+"1m --pre-vote=no --daily-snapshot=no"), "75", "Unmasked", "all listed hosts", "keeps trying")
	f.WaitStatusText(first, "waiting (founders-unproven)")
	f.ShellWithoutChange(first, setup+"1m --no-block", "0", "Nothing was changed")
	f.Shell(first, "elastic-etcd setup --no-block", "0", "no longer allowed to bootstrap")
	f.WaitStatusText(first, "waiting (unreachable)")
	f.Shell(first, systemd.InterruptedAt("run setup again with --new", "elastic-etcd setup"), "75", "run setup again with --new")
	f.Shell(first, setup+"3s --no-block", "0", "is allowed to bootstrap")
	first.Reboot()
	f.WaitStatusText(first, "waiting (founders-unproven)")

	f.Shell(second, setup+"1s", "0", "etcd serves")
	f.Shell(second, "cat /run/elastic-etcd/etcd.service.yml", "0", "auto-compaction-retention: 1h", "pre-vote: true")
	f.Shell(first, setup+"3s", "0", "Nothing was changed", "etcd serves")
	(&systemd.ReadmeFleet{Fleet: f}).WantVoters(first, second)
	f.Shell(first, etcdVariables+" | grep ^ETCD_PRE_VOTE || systemctl is-enabled elastic-etcd-snapshot.timer", "1", "disabled")
	wantPriority(f, first, "-10", "best-effort: prio 0")
	wantPriority(f, second, "1", "best-effort: prio 0")
	wantOOMScoreAdjust(f, second, "100")
}

// fedoraSettings are the lines of Fedora's /etc/etcd/etcd.conf that are not comments.
const fedoraSettings = `ETCD_NAME=default
ETCD_DATA_DIR="/var/lib/etcd/default.etcd"
ETCD_LISTEN_CLIENT_URLS="http://localhost:2379"
ETCD_ADVERTISE_CLIENT_URLS="http://localhost:2379"
`

// TestSystemdSetupByToken runs setup with a discovery token instead of a host list. setup must not touch an existing
// cluster that has another data dir.
func TestSystemdSetupByToken(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := f.Install()
	m.Boot()
	setup := "elastic-etcd setup --secret-file etcd.secret --data-dir /var/lib/etcd/new --new --discovery " + f.NewToken(1)
	f.Shell(m, `umask 077; elastic-etcd secret new >etcd.secret; echo ETCD_INITIAL_ADVERTISE_PEER_URLS=http://`+m.Addr+`:2380 >/etc/default/etcd; systemctl start etcd`, "0")
	_, giveUp, _ := strings.Cut(f.Shell(m, setup, "78", "/var/lib/etcd/default", "elastic-etcd adopt"), "to abandon it, run: ")
	f.Shell(m, "rm /etc/default/etcd; "+giveUp, "0")
	f.Shell(m, setup, "0", "Enabled etcd.service", "etcd serves", "Enabled elastic-etcd-maintain.timer")
	f.Shell(m, "elastic-etcd status; test ! -e "+systemd.BootstrapPermit, "0", "https://"+m.Addr+":2380")

	const asNobody = "setpriv --reuid=nobody --regid=nogroup --clear-groups "
	f.Shell(m, asNobody+"elastic-etcd status", "6", "may not read the host's configuration")
	f.Shell(m, "systemctl restart etcd; ! "+asNobody+"grep -rs "+path.Base(setup)+" /etc/elastic-etcd /run/elastic-etcd /run/systemd | grep .", "0")

	m.Shell("echo AWS_EC2_METADATA_DISABLED=true >>" + systemd.ConfigFile)
	keysInShell := strings.Join(fakes3.Env(), " ")
	f.Shell(m, keysInShell+" elastic-etcd setup --no-block --discovery '"+f.ServeBucket().NewToken(m, 1)+"'", "0", "warning: a new host waits", "no keys for the bucket")

	m.Shell("echo ETCD_QUOTA_BACKEND_BYTES=4GB >>" + systemd.ConfigFile)
	f.Shell(m, "systemctl restart etcd; journalctl --sync; journalctl -u etcd -o cat", "0", "etcd may fail to start", "write 4294967296 for 4 GiB")
}
