package unit

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdCannotStart checks that a host whose etcd cannot read its key does not change the membership. Once etcd
// can read the key, the host joins, with directories that only root could create.
func TestSystemdCannotStart(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		token := f.NewToken(1)
		first := f.NewHost(token, "ETCD_DATA_DIR=/srv/data", "ETCD_WAL_DIR=/srv/fast/wal")
		m := f.NewHost(token, "ELASTIC_ETCD_CLUSTER_SIZE=2", "ETCD_DATA_DIR=/srv/data", "ETCD_WAL_DIR=/srv/fast/wal",
			"ETCD_LISTEN_METRICS_URLS=https://127.0.0.1:2381", "ETCD_CERT_FILE=/etc/tls/cert.pem", "ETCD_KEY_FILE=/etc/tls/key.pem")
		keyOfRoot(f, m)
		for _, m := range []*machine.Machine{first, m} {
			m.Write("/etc/systemd/system/etcd.service.d/srv.conf", "[Service]\nReadWritePaths=/srv\n", 0o644)
		}

		first.Boot()
		systemd.WaitActive(first)
		m.Boot()
		const denied = "ETCD_KEY_FILE names /etc/tls/key.pem, which user nobody may not read"
		f.WaitStatusText(m, denied)
		f.WantCommand(m, "elastic-etcd plan", "78", denied)
		f.WantCommand(m, "elastic-etcd check-config", "78", "elastic-etcd.conf:14\nerror: "+denied)
		f.WantMembers(first, first)
		unitsAreJudged(f, m)

		m.Shell(firstFix(f, m) + "\nsystemctl restart etcd")
		f.WantMembers(first, first, m)
		for _, m := range []*machine.Machine{first, m} {
			if others := m.Run("find", "/srv/data", "/srv/fast", "!", "-user", "nobody"); others != "" {
				f.Errorf("not etcd's: %s", others)
			}
		}

		wantVoters(f, first, 2)
		resumesDespiteFinding(f, m)
	})
}

func keyOfRoot(f *systemd.Fleet, m *machine.Machine) {
	lab := cluster.New(f.T)
	lab.Secure()
	certs := lab.ClientCerts()
	for path, file := range map[string]struct {
		from string
		mode os.FileMode
	}{"/etc/tls/cert.pem": {certs.Cert, 0o644}, "/etc/tls/key.pem": {certs.Key, 0o640}} {
		content, err := os.ReadFile(file.from)
		if err != nil {
			f.Fatal(err)
		}
		m.Write(path, string(content), file.mode)
	}
}

// firstFix returns the first command that a finding of check-config says to run.
func firstFix(f *systemd.Fleet, m *machine.Machine) string {
	f.Helper()
	out := m.Shell("elastic-etcd check-config -o json 2>/dev/null || true")
	var report struct{ Findings []struct{ Text string } }
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		f.Fatalf("got %s, want JSON: %v", out, err)
	}

	for _, finding := range report.Findings {
		if _, fix, hasFix := strings.Cut(finding.Text, ": run "); hasFix {
			return fix
		}
	}
	f.Fatalf("got %s, want a finding with a command", out)
	return ""
}

// unitsAreJudged runs check-config with various unit directives that do or do not give etcd access to its key.
func unitsAreJudged(f *systemd.Fleet, m *machine.Machine) {
	const dropIn = "/etc/systemd/system/etcd.service.d/try.conf"
	for _, c := range []struct{ directives, code, says string }{
		{"SupplementaryGroups=root", "0", "is valid"},
		{"CapabilityBoundingSet=CAP_DAC_READ_SEARCH\nAmbientCapabilities=CAP_DAC_READ_SEARCH", "0", "is valid"},
		{"ExecStart=\nExecStart=+/usr/bin/etcd", "0", "is valid"},
		{"BindReadOnlyPaths=/srv:/etc/tls", "0", "is valid"},
		{"ExecStartPre=+/bin/chown -R nobody /etc/tls", "0", "warning: ETCD_KEY_FILE"},
		{"ExecStartPre=+/bin/mkdir -p /var/log/etcd", "78", "may not read"},
		{"Group=root\nReadWritePaths=", "78", "/srv/data, which the unit makes read-only"},
		{"Group=root\nInaccessiblePaths=-/etc/tls", "78", "hides from etcd"},
		{"User=\nDynamicUser=yes", "78", "pass it with LoadCredential="},
		{"User=no-such-user", "78", `no user "no-such-user"`},
	} {
		systemd.PutFile(m, dropIn, "[Service]\n"+c.directives+"\n")
		f.WantCommand(m, "systemctl daemon-reload && elastic-etcd check-config", c.code, c.says)
	}

	m.Shell("rm " + dropIn + " && systemctl daemon-reload")
}

// resumesDespiteFinding gives a member a setting for which a new host would be refused. The member's etcd must still
// start.
func resumesDespiteFinding(f *systemd.Fleet, m *machine.Machine) {
	systemd.PutFile(m, systemd.ConfigFile+".d/crl.conf", "ETCD_TRUSTED_CA_FILE=/etc/tls/cert.pem\nETCD_CLIENT_CRL_FILE=/etc/tls/missing.crl\n")
	m.Shell("systemctl daemon-reload && systemctl restart etcd")
	f.WantContains(m.Run("journalctl", "-o", "cat", "-u", "etcd"), "etcd may fail to start")
}
