package rolling

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

const (
	quotaVariable = "ETCD_QUOTA_BACKEND_BYTES"
	bucketKeys    = "/var/lib/elastic-etcd/etcd.service.settings-credentials"
)

// newHost boots a host that has only etcd and the secret.
func newHost(f *systemd.Fleet, secret string) *machine.Machine {
	m := f.BootWithIdleTimer()
	m.Shell("systemctl mask etcd.service; " + systemd.InstallEtcd)
	systemd.PutFile(m, "/root/etcd.secret", secret)
	m.Shell("chmod 600 /root/etcd.secret")
	return m
}

func newIdentity(t *testing.T) *age.X25519Identity {
	identity, err := agekeys.NewClassic()
	if err != nil {
		t.Fatal(err)
	}
	return identity
}

// awaitDisagreements waits until status reports this many, and returns them.
func awaitDisagreements(m *machine.Machine, want int) []struct{ Command, Hint string } {
	var status struct {
		Found []struct{ Command, Hint string } `json:"settings_differ"`
	}
	m.WaitFor("the hosts' reports", "elastic-etcd-maintain.service", func() error {
		out := m.Shell("elastic-etcd status -o json 2>/dev/null || true")
		if err := json.Unmarshal([]byte(out), &status); err != nil || status.Found == nil || len(status.Found) != want {
			return fmt.Errorf("%+v: %v", status.Found, err)
		}
		return nil
	})
	return status.Found
}

// TestSystemdConfigSurvivesAllHosts follows the advice for hosts that differ, and then replaces one host after the other.
func TestSystemdConfigSurvivesAllHosts(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	hosts := configuredHosts(f, 3)
	waitAllHealthy(hosts[0])
	a, b, c := hosts[0], hosts[1], hosts[2]
	secret := a.Shell("cat /root/etcd.secret")
	for m, line := range map[*machine.Machine]string{a: "ELASTIC_ETCD_METRICS_DIR=/var/tmp", b: quotaVariable + "=4000000000", c: quotaVariable + "=3000000000"} {
		m.Shell("echo " + line + " >>" + systemd.ConfigFile + "; systemctl daemon-reload; elastic-etcd maintain")
	}

	found := awaitDisagreements(a, 1)[0]
	line := systemd.ConfigFile + ":" + strings.TrimSpace(c.Shell("grep -c '' "+systemd.ConfigFile))
	f.Shell(a, "elastic-etcd status", "0", "the hosts differ", found.Command, fmt.Sprintf("%q, remove its own %s from %s", c.Addr, quotaVariable, line))
	f.Shell(a, "elastic-etcd doctor -o json | grep -c '\"settings-differ\"'", "0", "1")
	f.Shell(b, "elastic-etcd metrics | grep ^elastic_etcd_risk", "0", `code="settings-differ"`)
	f.Shell(a, found.Command+" --yes snapshot-recipient="+newIdentity(t).Recipient().String(), "0")
	f.Shell(c, "sed -i '$d' "+systemd.ConfigFile+"; "+found.Hint[strings.LastIndex(found.Hint, "elastic-etcd restart"):], "0")
	wantRunning(f, quotaVariable, "4000000000", hosts...)
	awaitDisagreements(a, 0)

	// Without this key, only the cluster's settings tell a new host that snapshots are encrypted.
	for i := len(hosts) - 1; i >= 0; i-- {
		survivor, fresh := hosts[(i+1)%len(hosts)], newHost(f, secret)
		waitAllHealthy(survivor)
		survivor.Shell(asAdmin + "etcdctl del _elastic-etcd/backup")
		hosts[i].PowerOff()
		out := f.Shell(fresh, "elastic-etcd setup --secret-file etcd.secret --dead-after 2s --hosts "+survivor.Addr, "0",
			"takes from the cluster's settings: snapshot-recipient, quota-backend-bytes")
		if namesMetrics := strings.Contains(out, "other hosts set ELASTIC_ETCD_METRICS_DIR"); namesMetrics != (hosts[i] != a) || strings.Contains(out, "lacks") {
			t.Errorf("the warnings are wrong:\n%s", out)
		}
		f.Shell(fresh, "journalctl -u etcd -u elastic-etcd | grep 'elastic-etcd.*: saved /var/backups/etcd/'", "0", ".db.age")
		f.Shell(fresh, "find /var/backups/etcd -name '*.db' -o -name '*.zst' | grep .", "1")
		timerEvery(fresh, "10s")
		hosts[i] = fresh
	}

	wantRunning(f, quotaVariable, "4000000000", hosts...)

	const history = asAdmin + "etcdctl get --print-value-only _elastic-etcd/backup"
	waitAllHealthy(hosts[0])
	f.Shell(hosts[0], "systemctl start elastic-etcd-snapshot.service; "+history, "0", `"encrypted":true`)
	f.Shell(hosts[0], "elastic-etcd config unset --yes snapshot-recipient; "+history+" | grep encrypted", "1", "generation 2")
}

// TestSystemdConfigSurvivesRotationAndRestore rotates the secret, loses the only host, and restores its snapshot on new ones.
func TestSystemdConfigSurvivesRotationAndRestore(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	bucket, identity := f.ServeBucket(), newIdentity(t)
	first := configuredHosts(f, 1)[0]
	const editor = "/usr/lib/systemd/system/elastic-etcd-secret@.service"
	first.Copy(repo.Path("contrib/systemd")+editor, editor)
	systemd.PutFile(first, "/root/keys", fakes3.CredentialsFile)
	f.Shell(first, "systemctl daemon-reload; "+configSet+"--yes --bucket-credentials keys quota-backend-bytes=3GB snapshot-recipient="+
		identity.Recipient().String()+" 'snapshot-bucket="+bucket.Location("etcd").String()+"'", "0")
	first.Shell("elastic-etcd secret new >>/etc/elastic-etcd/secret")
	f.Shell(first, "elastic-etcd secret rotate --yes", "0", "The rotation is finished", "Replace the keys for the bucket")
	secret := first.Shell("cat /etc/elastic-etcd/secret")
	f.Shell(first, "systemctl start elastic-etcd-snapshot.service", "0")
	first.PowerOff()

	restored, later := newHost(f, secret), newHost(f, secret)
	systemd.PutFile(restored, "/root/keys", fakes3.CredentialsFile)
	systemd.PutFile(restored, "/root/backup.key", identity.String())
	setup := "elastic-etcd setup --secret-file etcd.secret --hosts " + restored.Addr + "," + later.Addr
	restore := "AWS_SHARED_CREDENTIALS_FILE=/root/keys elastic-etcd restore --yes --identity backup.key '" + bucket.Location("etcd").String() + "'"
	f.Shell(restored, "chmod 600 backup.key; "+setup+" --no-start", "0")
	kept := []string{"keeps its settings", "generation=1"}
	if out := f.Shell(restored, restore, "0", kept...); strings.Contains(out, "--snapshot-") {
		t.Errorf("the other hosts need no flags:\n%s", out)
	}

	if out := f.Shell(restored, restore, "0"); strings.Contains(out, "keeps its settings") {
		t.Errorf("the same command has restored again:\n%s", out)
	}

	f.Shell(restored, "! grep -E 'RECIPIENT|BUCKET' "+systemd.ConfigFile+" && systemctl start etcd", "0")
	uploads := len(bucket.Snapshots())
	f.Shell(restored, "systemctl start elastic-etcd-snapshot.service", "0")
	if now := bucket.Snapshots(); len(now) <= uploads {
		t.Errorf("the restored host has uploaded nothing: %q", now)
	}

	if out := f.Shell(later, setup, "0", "encrypted, and uploaded to the bucket", "bucket-credentials"); strings.Contains(out, "off this host") || strings.Contains(out, "lacks") {
		t.Errorf("setup ignores the cluster's settings:\n%s", out)
	}

	wantRunning(f, quotaVariable, "3000000000", restored, later)
	f.Shell(later, "cat "+bucketKeys+" && elastic-etcd detach --yes && ! test -e "+bucketKeys, "0", "test-secret-key")

	later.PowerOff()
	f.Shell(restored, "systemctl kill -s KILL etcd; systemctl stop etcd; elastic-etcd --unrelated https://"+first.Addr+":2380 "+
		"restore --yes --identity backup.key /var/backups/etcd && systemctl start etcd && ! test -e "+bucketKeys, "0")
	if record := restored.Shell(readRecord); !strings.Contains(record, "RECIPIENT") || strings.Contains(strings.ToLower(record), "bucket") {
		t.Errorf("the settings of a copy: %s", record)
	}
}

// TestSystemdNamedSnapshotGetsTheLatestSettings changes the backups' key between two snapshots, and restores the first on a new host.
func TestSystemdNamedSnapshotGetsTheLatestSettings(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	bucket, retired, current := f.ServeBucket(), newIdentity(t), newIdentity(t)
	first := configuredHosts(f, 1)[0]
	systemd.PutFile(first, "/root/keys", fakes3.CredentialsFile)
	const save = " && systemctl start elastic-etcd-snapshot.service"
	f.Shell(first, configSet+"--yes --bucket-credentials keys snapshot-recipient="+retired.Recipient().String()+
		" 'snapshot-bucket="+bucket.Location("etcd").String()+"'"+save, "0")
	earlier := bucket.Location("etcd/snapshots/" + strings.TrimSpace(first.Shell(
		"journalctl --sync; journalctl -u elastic-etcd-snapshot -o cat | grep -o 'uploaded etcd-[^ ]*' | tail -1 | cut -d' ' -f2")))
	f.Shell(first, configSet+"--yes snapshot-recipient="+current.Recipient().String()+save, "0")
	secret := first.Shell("cat /etc/elastic-etcd/secret")
	first.PowerOff()

	h := newHost(f, secret)
	systemd.PutFile(h, "/root/keys", fakes3.CredentialsFile)
	systemd.PutFile(h, "/root/retired.key", retired.String())
	systemd.PutFile(h, "/root/current.key", current.String())
	f.Shell(h, "chmod 600 *.key; elastic-etcd setup --secret-file etcd.secret --no-start --hosts "+h.Addr, "0")
	restore := "AWS_SHARED_CREDENTIALS_FILE=/root/keys elastic-etcd restore --yes --identity retired.key '" + earlier.String() + "'"
	f.Shell(h, restore, "78", "the backups' key has changed")
	f.Shell(h, restore+" --identity current.key && systemctl start etcd", "0",
		"keeps its settings", "generation=2")
	f.Shell(h, readRecord, "0", current.Recipient().String())
}
