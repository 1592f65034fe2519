package adopt

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdAdopt adopts a cluster with a static member list as docs/adopt.md describes, while a client writes. On one
// of the hosts, the Ansible role does it.
func TestSystemdAdopt(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	hosts := f.StaticHosts(3)
	setsFlags(f, hosts[0])
	_, noAnsible := exec.LookPath("ansible-playbook")
	if noAnsible == nil {
		f.CopyAnsibleRole(hosts[1])
	}

	var urls []string
	for _, h := range hosts {
		h.Boot()
		urls = append(urls, "http://"+h.Addr+":2379")
	}

	for _, h := range hosts {
		systemd.WaitActive(h)
	}

	load := f.StartWriter(hosts)
	for _, h := range hosts {
		if h == hosts[1] && noAnsible == nil {
			adoptedByRole(f, h, strings.Join(urls, ","))
		} else {
			adopted(f, h)
		}
		f.WantHealthy(hosts)
		if log := h.Run("journalctl", "--no-pager", "-u", "etcd.service"); !strings.Contains(log, " and has its data") {
			t.Errorf("elastic-etcd did not start etcd:\n%s", log)
		}
	}

	doctorGetsHistory(f, hosts[0])
	givesUp(f, hosts[2])
	f.WantHealthy(hosts)
	load.Verify(hosts)
}

// adopted adopts a host without --all.
func adopted(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	started := systemd.EtcdProperty(m, "InvocationID")
	f.WantCommand(m, "elastic-etcd adopt", "0", "  --all --signing-secret-file etcd.secret")
	f.WantCommand(m, "test -e /etc/elastic-etcd", "1", "")
	f.WantCommand(m, "elastic-etcd adopt --yes", "0", "is adopted, and was not restarted")
	if systemd.EtcdProperty(m, "InvocationID") != started {
		f.Errorf("%s: adopt has restarted etcd", m.Name)
	}

	// No start has run elastic-etcd yet, so only adopt can have recorded where the data is.
	f.WantCommand(m, "cat /var/lib/elastic-etcd/history/starts/etcd.service.json", "0", `"had_data":true`)
	f.FollowManual(m, "docs/adopt.md", "To try it now")
}

// setsFlags makes the unit of a host start etcd with flags, as many playbooks do.
func setsFlags(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	unit := strings.Replace(systemd.EtcdUnit, "Environment=ETCD_NAME=%H ETCD_DATA_DIR=/var/lib/etcd/default\n", "", 1)
	m.Write("/etc/systemd/system/etcd.service", strings.Replace(unit, "$DAEMON_ARGS", "--name="+m.Name+" --data-dir=/var/lib/etcd/default", 1), 0o644)
}

// givesUp removes elastic-etcd from an adopted host.
func givesUp(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	m.Copy(repo.Path("packaging/scripts/preremove.sh"), "/root/preremove")
	f.FollowManual(m, "docs/reference/removal.md", "### Keep the member")
	f.WantCommand(m, "/root/preremove remove", "0", "")
	m.Shell("rm /usr/bin/elastic-etcd /etc/systemd/system-generators/elastic-etcd-generator")
	m.Reboot()
	systemd.WaitActive(m)
}
