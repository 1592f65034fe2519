package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/machine"
)

// ansible is a way of the tour.
var ansible = way{"/", (*fleet).asAnsible, (*fleet).byPlaybook, ".deb", "\netcd is not installed\n", "apt install elastic-etcd=9.0.0"}

// TestSystemdAnsible applies the role of contrib to a host, which founds a cluster. The second
// time nothing changes, and a wrong setting fails the playbook.
func TestSystemdAnsible(t *testing.T) {
	if _, err := exec.LookPath("ansible-playbook"); err != nil {
		t.Skip("NOT TESTED: needs ansible-core, a package of Debian and Fedora (.ci/run installs it)")
	}
	f := newFleet(t, "/")
	f.openSite()
	token, host := f.token(1), f.guest(ansible)
	f.enter(ansible, token, host)
	f.wantPlayed(host, token, true, "changed=0", "failed=0")
	f.wantPlayed(host, "ftp://mistaken", false, "Check the configuration", "failed=1")
}

// asAnsible has the role and the playbook.
func (f *fleet) asAnsible(m *machine.Machine) {
	f.Helper()
	f.asDebian(m)
	f.hasRole(m)
	f.quickly(m)
}

// hasRole copies the role and its playbook to a machine that has not booted.
func (f *fleet) hasRole(m *machine.Machine) {
	f.Helper()
	files, _ := filepath.Glob("../contrib/ansible/roles/elastic_etcd/*/*")
	for _, file := range files {
		m.Copy(file, "/root"+strings.TrimPrefix(file, "../contrib/ansible"))
	}
	m.Copy("../contrib/ansible/etcd.yml", "/root/etcd.yml")
}

// quickly spares a machine what takes long.
func (f *fleet) quickly(m *machine.Machine) {
	f.Helper()
	m.Write("/etc/resolv.conf", "", 0o644) // no server: a query fails at once
	// After each installation this machine's Debian would index all manual pages.
	m.Link("/usr/bin/true", "/usr/bin/mandb")
	m.Write("/etc/apt/apt.conf.d/20packagekit", "", 0o644)
}

// byPlaybook runs the playbook on a machine, for this machine.
func (f *fleet) byPlaybook(m *machine.Machine, token string) string {
	return "rmdir /var/lib/etcd 2>/dev/null || true\n" + // this machine may have one, of root
		"ansible-playbook -c local -i " + m.Name + ", -e ansible_python_interpreter=/usr/bin/python3" +
		" -e elastic_etcd_discovery='" + token + "' -e elastic_etcd_address=" + m.Addr +
		" -e elastic_etcd_repository=http://packages.example.org" +
		` -e '{"elastic_etcd_settings": {"ELASTIC_ETCD_DEAD_AFTER": "3s"}}' /root/etcd.yml || { command -v etcd || echo "etcd is not installed"; exit 1; }`
}

func (f *fleet) wantPlayed(m *machine.Machine, token string, succeeds bool, says ...string) {
	f.Helper()
	out, err := m.Try("sh", "-c", f.byPlaybook(m, token))
	if (err == nil) != succeeds {
		f.Errorf("%s: %v", m.Name, err)
	}
	for _, part := range says {
		if !strings.Contains(out, part) {
			f.Errorf("%s: %q is not in\n%s", m.Name, part, out)
		}
	}
}

// adoptedByRole brings a member of a running cluster under elastic-etcd, with endpoints instead of
// the inventory.
func (f *fleet) adoptedByRole(m *machine.Machine, urls string) {
	f.Helper()
	f.typed(m, "ansible-playbook -c local -i "+m.Name+", -e ansible_python_interpreter=/usr/bin/python3 -e elastic_etcd_address="+m.Addr+
		` -e '{"elastic_etcd_packages": [], "elastic_etcd_settings": {"ELASTIC_ETCD_ENDPOINTS": "`+urls+`", "ELASTIC_ETCD_CLUSTER_SIZE": 3}}' /root/etcd.yml`,
		"0", "RUNNING HANDLER [elastic_etcd : Restart etcd]")
}
