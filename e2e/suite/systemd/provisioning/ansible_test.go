package provisioning

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// ansible is one of the installation methods that TestTour tests.
var ansible = way{"/", asAnsible, byPlaybook, ".deb", "\netcd is not installed\n", "apt install elastic-etcd=9.0.0"}

// TestSystemdAnsible applies the role of contrib to a host, which bootstraps a cluster. A second run adds backups, a
// third must change nothing, and a wrong setting must fail the playbook.
func TestSystemdAnsible(t *testing.T) {
	if _, err := exec.LookPath("ansible-playbook"); err != nil {
		t.Skip("NOT TESTED: needs ansible-core, a package of Debian and Fedora (.ci/run installs it)")
	}
	f := systemd.NewFleet(t, "/")
	openSite(f)
	token, host := f.NewToken(1), guest(f, ansible)
	enter(f, ansible, token, host)
	addBackups(f, host, token)
	host.Run("sed", "-i", "/snapshot_bucket/d", "/root/group_vars/all.yml") // an unset variable keeps its setting
	wantPlayed(f, host, token, true, "changed=0", "failed=0")
	wantPlayed(f, host, "ftp://mistaken", false, "Check the configuration", "failed=1")
}

// addBackups plays with the variables for encryption and the bucket. That must neither log a key nor restart etcd.
func addBackups(f *systemd.Fleet, m *machine.Machine, token string) {
	f.Helper()
	const invocation = "systemctl show -p InvocationID etcd.service"
	store, before := f.ServeBucket(), m.Shell(invocation)
	m.Run("systemctl", "set-environment", "AWS_EC2_METADATA_DISABLED=true")
	m.Shell(`mkdir /root/group_vars && cat >/root/group_vars/all.yml <<'END'
elastic_etcd_snapshot_recipient: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p]
elastic_etcd_snapshot_bucket: ` + store.Location("etcd").String() + `
elastic_etcd_snapshot_every: off
elastic_etcd_bucket_access_key: test-id
elastic_etcd_bucket_secret_key: test-secret-key
END`)
	out := m.Shell("export ANSIBLE_VERBOSITY=3 ANSIBLE_DIFF_ALWAYS=true AWS_EC2_METADATA_DISABLED=true\n" + byPlaybook(f, m, token))
	if strings.Contains(out+m.Run("journalctl", "--no-pager"), "test-secret-key") {
		f.Errorf("the secret key is in the journal, or in the output:\n%s", out)
	}

	if m.Shell(invocation) != before {
		f.Errorf("the settings for the backups have restarted etcd")
	}

	if mode := m.Shell("stat -c %a /etc/elastic-etcd/bucket-credentials"); mode != "600\n" {
		f.Errorf("the keys have the mode %s", mode)
	}

	m.Shell("systemctl start elastic-etcd-snapshot.service || ! journalctl -u elastic-etcd-snapshot.service")
	f.WantContains(m.Shell("elastic-etcd snapshot save --frequent"), "turned off")
	if len(store.Snapshots()) == 0 {
		f.Errorf("the bucket has no encrypted snapshot")
	}
}

// asAnsible prepares a Debian machine that has the role and the playbook.
func asAnsible(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	asDebian(f, m)
	f.CopyAnsibleRole(m)
	quickly(f, m)
}

// quickly disables slow steps on a machine that the tests do not need.
func quickly(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	m.Write("/etc/resolv.conf", "", 0o644) // no server: a query fails at once
	// After each installation this machine's Debian would index all manual pages.
	m.Link("/usr/bin/true", "/usr/bin/mandb")
	m.Write("/etc/apt/apt.conf.d/20packagekit", "", 0o644)
}

// byPlaybook returns a script that runs the playbook on a machine, with that machine as its only target.
func byPlaybook(f *systemd.Fleet, m *machine.Machine, token string) string {
	return "rmdir /var/lib/etcd 2>/dev/null || true\n" + // the test machine may have one that belongs to root
		"ansible-playbook -c local -i " + m.Name + ", -e ansible_python_interpreter=/usr/bin/python3" +
		" -e elastic_etcd_discovery='" + token + "' -e elastic_etcd_address=" + m.Addr +
		" -e elastic_etcd_scheme=http -e elastic_etcd_repository=http://packages.example.org" +
		` -e '{"elastic_etcd_settings": {"ELASTIC_ETCD_DEAD_AFTER": "3s"}}' /root/etcd.yml || { command -v etcd || echo "etcd is not installed"; exit 1; }`
}

func wantPlayed(f *systemd.Fleet, m *machine.Machine, token string, succeeds bool, says ...string) {
	f.Helper()
	out, err := m.Try("sh", "-c", byPlaybook(f, m, token))
	if (err == nil) != succeeds {
		f.Errorf("%s: %v", m.Name, err)
	}
	for _, part := range says {
		if !strings.Contains(out, part) {
			f.Errorf("%s: %q is not in\n%s", m.Name, part, out)
		}
	}
}
