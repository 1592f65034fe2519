package provisioning

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/command/setup"
)

// hostTLSDir is where a host keeps the certificates that it signs with the secret.
const hostTLSDir = "/var/lib/elastic-etcd/tls"

// withSecret returns a new directory that has the file etcd.secret, and the secret.
func withSecret(f *systemd.Fleet) (dir, secret string) {
	f.Helper()
	dir = f.TempDir()
	secret = f.Pipe(os.DevNull, dir, f.Elastic, "secret", "new")
	if err := os.WriteFile(filepath.Join(dir, "etcd.secret"), []byte(secret), 0o600); err != nil {
		f.Fatal(err)
	}
	return dir, strings.TrimSpace(secret)
}

// wantVoters waits until status on a host, with that host's configuration, shows exactly n voters, all healthy.
func wantVoters(m *machine.Machine, n int) {
	m.WaitFor(fmt.Sprintf("%d healthy voters", n), "etcd*", func() error {
		var s systemd.ClusterStatus
		out, _ := m.Try("sh", "-c", "elastic-etcd status -o json 2>/dev/null")
		if err := json.Unmarshal([]byte(out), &s); err != nil || s.Voters != n || s.Healthy != n {
			return fmt.Errorf("the status is %s", out)
		}
		return nil
	})
}

// wantWhatSecretGives checks a member that an example has set up with a secret.
func wantWhatSecretGives(f *systemd.Fleet, m *machine.Machine, tlsDir, secret string) {
	f.Helper()
	curl := "curl -sS --cacert " + tlsDir + "/ca.pem https://" + m.Addr + ":2379"
	asMember := " --cert " + tlsDir + "/member.pem --key " + tlsDir + "/member-key.pem"
	if said, err := m.Try("sh", "-c", curl+"/version"); err == nil {
		f.Errorf("%s answers a client without a certificate: %s", m.Name, said)
	}

	m.WaitFor("auth to be on", "e*etcd*", func() error {
		// Only with auth does the gateway reject a certificate that has a CN.
		if said, _ := m.Try("sh", "-c", curl+`/v3/kv/range -d '{"key": "a2V5"}'`+asMember); !strings.Contains(said, "CommonName") {
			return fmt.Errorf("etcd says %s", said)
		}
		return nil
	})

	m.Shell("systemctl is-active elastic-etcd-maintain.timer && systemctl start elastic-etcd-maintain.service")
	logs := m.Shell("journalctl -o export; cat /var/log/cloud-init*.log /proc/[0-9]*/environ /proc/[0-9]*/cmdline 2>/dev/null || true")
	open := m.Shell("find /etc/elastic-etcd /run/elastic-etcd /run/cloud-init /var/lib/cloud /var/lib/elastic-etcd -type f -perm /044 -exec cat {} + 2>/dev/null || true")
	if strings.Contains(logs+open, secret) {
		f.Errorf("%s has the secret in a log, a process, or a file that others can read", m.Name)
	}

	if !strings.Contains(logs, "\x00ETCD_AUTO_COMPACTION_RETENTION=1h\x00") {
		f.Errorf("the etcd of %s does not compact", m.Name)
	}
}

// wantResultOfSetup compares a host that Ignition or Ansible has set up with what setup would do on a new
// host: etcd's unit has the same priority, and the host has the same settings and running units.
func wantResultOfSetup(f *systemd.Fleet, m *machine.Machine, unit string) {
	f.Helper()
	want := dryRunOfSetup(f)
	config := strings.ReplaceAll(m.Run("cat", systemd.ConfigFile), `"`, "")
	for line := range strings.Lines(want.Text) {
		switch name, _, _ := strings.Cut(line, "="); name {
		case "ELASTIC_ETCD_DISCOVERY": // each cluster has its own
		case "ELASTIC_ETCD_AUTO_COMPACTION": // see wantWhatSecretGives
		case "ELASTIC_ETCD_PRIORITY":
			if weight, score := systemd.UnitProperty(m, unit, "CPUWeight"), systemd.UnitProperty(m, unit, "OOMScoreAdjust"); weight != "1000" || score != "-900" {
				f.Errorf("%s of %s has CPUWeight=%s and OOMScoreAdjust=%s", unit, m.Name, weight, score)
			}
		default:
			if !strings.HasPrefix(line, "#") && !strings.Contains("\n"+config, "\n"+line) {
				f.Errorf("setup writes %s%s has\n%s", line, m.Name, config)
			}
		}
	}

	for _, change := range want.Changes {
		switch change.Action {
		case setup.InstallSecret, setup.Write: // compared above
		case setup.ScheduleSnapshots:
			m.Shell("systemctl is-active elastic-etcd-snapshot.timer && systemctl start elastic-etcd-snapshot.service && ls " + change.What + "/*.db")
		case setup.Enable, setup.Start:
			m.Run("systemctl", "is-active", strings.Replace(change.What, "etcd.service", unit, 1))
		default:
			f.Errorf("setup does something that this test does not compare: %v", change)
		}
	}

	m.Shell("systemctl is-active elastic-etcd-frequent.timer && systemctl start elastic-etcd-frequent.service")
	m.Shell("systemctl cat elastic-etcd-secret@.service elastic-etcd-leave.service") // for a rotation, and for --group
}

// dryRunOfSetup returns what setup would do with a secret and a token on a new host with the package.
func dryRunOfSetup(f *systemd.Fleet) (report setup.Report) {
	f.Helper()
	hasUnits(f.Discovery)
	out := f.Discovery.Shell("systemctl daemon-reload; umask 077; elastic-etcd secret new >/run/etcd.secret\n" +
		"elastic-etcd setup --dry-run -o json --secret-file /run/etcd.secret --discovery " + f.NewToken(1) + " 2>/dev/null")
	if err := json.Unmarshal([]byte(out), &report); err != nil || report.Text == "" {
		f.Fatalf("%v: %s", err, out)
	}
	return report
}

// hasUnits installs the units of the package that a member uses.
func hasUnits(m *machine.Machine) {
	for _, name := range []string{"maintain", "wake", "snapshot", "frequent", "secret@", "leave"} {
		files, _ := filepath.Glob(repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd-") + name + ".*")
		for _, file := range files {
			m.Copy(file, strings.TrimPrefix(file, repo.Path("contrib/systemd")))
		}
	}
}
