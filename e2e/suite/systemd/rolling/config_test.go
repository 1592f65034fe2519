package rolling

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

const (
	configSet  = "elastic-etcd config set "
	asAdmin    = `eval "$(elastic-etcd client env)"; `
	recordKey  = "_elastic-etcd/settings"
	readRecord = asAdmin + "etcdctl get --print-value-only " + recordKey
)

// configuredHosts returns a cluster whose timers repair and report the settings within seconds.
func configuredHosts(f *systemd.Fleet, n int) []*machine.Machine {
	f.Helper()
	hosts := rolloutHosts(f, n)
	for _, m := range hosts {
		timerEvery(m, "10s")
	}
	return hosts
}

// wantRunning checks the variables of each host's running etcd. An empty value must not be set.
func wantRunning(f *systemd.Fleet, name, value string, hosts ...*machine.Machine) {
	f.Helper()
	for _, m := range hosts {
		got := ""
		for _, variable := range systemd.Environ(m, "etcd.service") {
			if text, isIt := strings.CutPrefix(variable, name+"="); isIt {
				got = text
			}
		}
		if got != value {
			f.Errorf("the etcd of %s runs with %s=%q, want %q", m.Addr, name, got, value)
		}
	}
}

func awaitRecord(m *machine.Machine, want string) {
	m.WaitFor("the record to be written again", "elastic-etcd-maintain.service", func() error {
		if got, err := m.Try("sh", "-c", readRecord); err != nil || got != want {
			return fmt.Errorf("the record is %q: %v", got, err)
		}
		return nil
	})
}

// TestSystemdConfigSet changes etcd's settings through the mistakes and faults that an operator meets.
func TestSystemdConfigSet(t *testing.T) {
	const quota, wals = "ETCD_QUOTA_BACKEND_BYTES", "ETCD_MAX_WALS"
	f := systemd.NewDebianFleet(t)
	hosts := configuredHosts(f, 3)
	waitAllHealthy(hosts[0])
	a, b, c := hosts[0], hosts[1], hosts[2]
	before := etcdRuns(hosts)

	f.Shell(a, asAdmin+"for n in 1 2; do head -c 900000 /dev/zero | tr '\\0' x | etcdctl put big$n; done", "0")
	a.WaitFor("the database to grow", "etcd.service", func() error {
		_, err := a.Try("sh", "-c", "elastic-etcd config set --dry-run quota-backend-bytes=1MB 2>&1 | grep 'would stop all writes'")
		return err
	})

	f.Shell(a, configSet+"--yes quota-backend-bytes=1MB", "78", "would stop all writes")
	f.Shell(a, configSet+"--yes heartbeat-interval=500", "2", "five times")
	f.Shell(a, configSet+"--dry-run "+quota+"=3GB", "0", "not set -> 3000000000 (3.0 GB)", "Would apply the settings")
	b.Shell("echo " + wals + "=6 >>" + systemd.ConfigFile + "; systemctl daemon-reload")
	systemd.RetryScript(a, "elastic-etcd config show | grep "+wals) // without a terminal, the hosts are not asked for new reports
	f.Shell(a, configSet+wals+"=8", "78", fmt.Sprintf("host %s keeps its own value 6, until you remove it from %s:", b.Addr, systemd.ConfigFile), "pass --yes")
	f.Shell(a, "elastic-etcd config show", "0", "Nothing has been set", "awaits a restart")
	if now := etcdRuns(hosts); !slices.Equal(now, before) {
		t.Fatalf("an etcd has restarted: %q, and before %q", now, before)
	}

	// The second command must not replace the first, and the first must survive its interruption.
	const change = configSet + "--yes " + quota + "=3GB max-wals=8 auto-compaction-retention=30m"
	f.Shell(a, systemd.InterruptedAt("is done", change), "75", "the cluster's settings are unchanged", "run this command again")
	waitAllHealthy(a)
	a.Run("systemd-run", "--unit=repeated", "--remain-after-exit", "--property=StandardOutput=file:/root/repeated", "sh", "-c", change+"; echo exit $?")
	a.WaitFor("the command to begin", "repeated.service", func() error { _, err := a.Try("grep", "one at a time", "/root/repeated"); return err })
	f.Shell(c, configSet+"--yes log-level=warn", "75", "another rolling operation is in progress")
	a.WaitFor("the command to end", "repeated.service", func() error { _, err := a.Try("grep", "^exit", "/root/repeated"); return err })
	repeated := f.Shell(a, "cat repeated", "0", "has nothing to do", "has generation 1", "exit 0")
	if strings.Contains(repeated, "not confirmed yet") {
		t.Errorf("got a host that has not confirmed the settings, want none:\n%s", repeated)
	}
	wantRunning(f, quota, "3000000000", hosts...)
	wantRunning(f, "ETCD_AUTO_COMPACTION_RETENTION", "30m", hosts...)
	wantRunning(f, wals, "8", a, c)
	wantRunning(f, wals, "6", b)
	systemd.RetryScript(c, "elastic-etcd doctor | grep -A3 'root on "+a.Name+": config set' | grep 'quota-backend-bytes: not set -> 3000000000'")

	var shown struct {
		Members []struct {
			Name     string
			Settings map[string]struct{ Value, Source string }
		}
	}
	if err := json.Unmarshal([]byte(f.Shell(c, "elastic-etcd config show -o json", "0")), &shown); err != nil || len(shown.Members) != len(hosts) {
		t.Fatalf("%+v: %v", shown, err)
	}

	for _, m := range shown.Members {
		if isOwn := m.Settings[wals].Source == "host"; isOwn != (m.Name == b.Addr) || m.Settings[quota].Source != "cluster" {
			t.Errorf("%+v", m)
		}
	}

	first := a.Shell(readRecord)

	// No trial runs ExecStartPre=. The leader is restarted last, so the others have to be taken back.
	broken := leaderAmong(f, hosts)
	systemd.PutFile(broken, "/etc/systemd/system/etcd.service.d/picky.conf", "[Service]\nExecStartPre=/usr/bin/test x${ETCD_MAX_TXN_OPS} != x256\n")
	broken.Shell("systemctl daemon-reload")
	f.Shell(a, configSet+"--yes max-txn-ops=256", "78", fmt.Sprintf("host %q has failed", broken.Addr), "rolling back", "all members run with them")
	wantRunning(f, "ETCD_MAX_TXN_OPS", "", hosts...)
	f.Shell(a, "elastic-etcd status", "0")

	before = etcdRuns(hosts)
	f.Shell(b, configSet+"--yes snapshot-every=20s", "0", "this replaces the value auto that setup has written",
		"in effect on all hosts", "has generation 2")
	f.Shell(c, "systemctl cat elastic-etcd-frequent.timer", "0", "OnUnitActiveSec=20000ms")
	if now := etcdRuns(hosts); !slices.Equal(now, before) {
		t.Errorf("a setting for backups has restarted an etcd: %q, and before %q", now, before)
	}

	second := a.Shell(readRecord)
	systemd.PutFile(a, "/root/replayed", strings.TrimSpace(first))
	systemd.PutFile(a, "/root/forged", strings.NewReplacer(`generation\":2`, `generation\":3`, "3000000000", "1000000").Replace(strings.TrimSpace(second)))
	for _, attack := range []string{"put " + recordKey + " <replayed", "put " + recordKey + " <forged", `del --prefix ""`} {
		f.Shell(a, asAdmin+"etcdctl "+attack, "0")
		awaitRecord(a, second)
	}

	for _, m := range hosts {
		m.PowerOff()
	}

	for _, m := range hosts {
		m.Boot()
	}

	for _, m := range hosts {
		systemd.WaitActive(m)
	}

	wantRunning(f, quota, "3000000000", hosts...)
	waitAllHealthy(a)
	f.Shell(a, "elastic-etcd config unset --yes "+quota+" auto-compaction-retention", "0", "generation 3")
	wantRunning(f, quota, "", hosts...)
	wantRunning(f, "ETCD_AUTO_COMPACTION_RETENTION", "1h", hosts...)
}

// TestSystemdConfigReachesNewHosts sets everything from the operator's machine, and then replaces the cluster's only host.
func TestSystemdConfigReachesNewHosts(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	bucket := f.ServeBucket()
	identity, err := agekeys.NewClassic()
	if err != nil {
		t.Fatal(err)
	}

	first := configuredHosts(f, 1)[0]
	later := f.BootWithIdleTimer()
	later.Shell("systemctl mask etcd.service; " + systemd.InstallEtcd)
	systemd.PutFile(later, "/root/etcd.secret", first.Shell("cat /root/etcd.secret"))
	systemd.PutFile(later, "/root/keys", fakes3.CredentialsFile+"credential_process = /bin/false\n")
	access := " --secret-file etcd.secret --hosts " + first.Addr
	later.Shell("chmod 600 /root/etcd.secret")
	f.Shell(later, configSet+"--yes --bucket-credentials keys quota-backend-bytes=3GB cert-names=etcd.example.com snapshot-recipient="+
		identity.Recipient().String()+" 'snapshot-bucket="+bucket.Location("etcd").String()+"'"+access, "0", "Clients get no answer", "generation 1")
	if record := first.Shell(readRecord); strings.Contains(record, "test-secret-key") {
		t.Errorf("the key is not encrypted: %s", record)
	}

	first.WaitFor("the first upload", "elastic-etcd-snapshot.service", func() error {
		if len(bucket.Snapshots()) == 0 {
			return errors.New("the bucket is empty")
		}
		return nil
	})

	timerEvery(first, "1d")
	first.Shell("systemctl stop " + wakeService + " elastic-etcd-maintain.service")
	f.Shell(later, "rm keys; elastic-etcd setup --cluster-size 2"+access, "0")
	wantRunning(f, "ETCD_QUOTA_BACKEND_BYTES", "3000000000", later)
	f.Shell(later, "grep -c . /var/lib/elastic-etcd/etcd.service.settings-credentials", "0", "3")
	later.Shell("systemctl start --no-block elastic-etcd-snapshot.service")
	later.WaitFor("the upload to wait", "elastic-etcd-snapshot.service", func() error {
		_, err := later.Try("sh", "-c", "journalctl -u elastic-etcd-snapshot | grep 'no other member has confirmed'")
		return err
	})

	uploads := len(bucket.Snapshots())
	first.Shell("systemctl start elastic-etcd-maintain.service")
	f.Shell(later, "systemctl start elastic-etcd-snapshot.service; ls /var/backups/etcd", "0", ".db.age")
	if now := bucket.Snapshots(); len(now) <= uploads {
		t.Errorf("the new host has uploaded nothing: %q", now)
	}

	// A new cluster on the same host begins without settings.
	later.PowerOff()
	f.Shell(first, "systemctl kill -s KILL etcd; systemctl stop etcd; rm -r /var/lib/etcd/*; elastic-etcd repair --fresh-start --yes", "0")
	f.Shell(first, "elastic-etcd setup"+access, "0")
	wantRunning(f, "ETCD_QUOTA_BACKEND_BYTES", "", first)
	f.Shell(first, "elastic-etcd config show", "0", "Nothing has been set")
}
