//go:build long

package provisioning

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestInventoryAdopts lets the role adopt a cluster that was bootstrapped without elastic-etcd. Then a host is added,
// one is reinstalled, and finally all lose their data.
func TestInventoryAdopts(t *testing.T) {
	need.Programs(t, "the role for Ansible", "ansible-playbook")
	f := systemd.NewFleet(t, "/")
	inv := inventory{Fleet: f, hosts: f.StaticHosts(3)}
	for _, m := range inv.hosts {
		m.Boot()
	}

	f.WantHealthy(inv.hosts)
	first, last := inv.hosts[0], inv.hosts[2]
	f.WriteKey(first)
	started := systemd.EtcdProperty(first, "InvocationID")

	last.Run("systemctl", "stop", "etcd")
	f.WantContains(inv.play(false), "is stopped, and has data in /var/lib/etcd/default")
	f.StartEtcd(last)
	inv.play(true, "--limit="+last.Name)
	inv.wantUnchanged()
	f.WantCommand(last, "elastic-etcd adopt", "0", "An earlier run wrote")

	added := booted(f)
	inv.hosts = append(inv.hosts, added)
	inv.play(true, "--limit="+added.Name)
	f.WantHealthy(inv.hosts)

	last.Shell("systemctl stop etcd && rm -rf /etc/elastic-etcd /etc/default/etcd /var/lib/etcd && systemctl daemon-reload")
	inv.play(true)
	f.WantHealthy(inv.hosts)
	f.WantKey(last)
	f.WantCommand(first, "grep -r SIZE /etc/elastic-etcd", "0", `SIZE="4"`)
	if systemd.EtcdProperty(first, "InvocationID") != started {
		t.Error("a play has restarted an adopted etcd")
	}

	inv.hosts = []*machine.Machine{last, added} // the two that the role has configured
	first.PowerOff()
	for _, m := range inv.hosts {
		m.Shell("systemctl stop etcd && rm -rf /var/lib/etcd")
	}

	f.WantContains(inv.play(false, "-e", "elastic_etcd_start_timeout=0"), "This play has founded no cluster")
}

// TestInventoryAdoptsAll gives the role a secret that only signs. The adopted hosts and a new one must then take part in
// a rolling operation, and keep using http.
func TestInventoryAdoptsAll(t *testing.T) {
	program := newestAnsible(t)
	f := systemd.NewFleet(t, "/")
	inv := inventory{Fleet: f, hosts: f.StaticHosts(2)}
	inv.program = program
	for _, m := range inv.hosts {
		hasUnits(m)
		m.Boot()
	}

	f.WantHealthy(inv.hosts)
	first := inv.hosts[0]
	f.WriteKey(first)
	started := systemd.EtcdProperty(first, "InvocationID")
	own, _ := withSecret(f)
	other, _ := withSecret(f)
	signing := func(dir string) string { return strings.Replace(secretIn(dir), "_secret=", "_signing_secret=", 1) }

	inv.play(true, signing(own))
	f.WantCommand(first, "systemctl is-active elastic-etcd-maintain.timer elastic-etcd-snapshot.timer", "0", "active\nactive")
	added := booted(f)
	inv.hosts = append(inv.hosts, added)
	inv.play(true, signing(own))
	inv.wantUnchanged(signing(own))
	f.WantContains(inv.play(false, signing(other)), "is from another cluster")
	f.WantContains(inv.play(false, secretIn(own)), "The secret of this host only signs")
	if systemd.EtcdProperty(first, "InvocationID") != started {
		t.Error("a play has restarted an adopted etcd")
	}

	f.WantCommand(first, "elastic-etcd restart --all", "0", "done")
	f.WantKey(added)
}

// TestInventoryOfPackages has hosts on which the package has started its cluster of one.
func TestInventoryOfPackages(t *testing.T) {
	need.Programs(t, "the role for Ansible", "ansible-playbook")
	f := systemd.NewFleet(t, "/")
	inv := inventory{Fleet: f, hosts: []*machine.Machine{booted(f), booted(f)}}
	for _, m := range inv.hosts {
		f.StartEtcd(m)
	}
	f.WantContains(inv.play(false), "do not run one cluster")
	f.WantCommand(inv.hosts[0], "test -e "+systemd.ConfigFile, "1", "")
}

// TestInventoryBootstrapsOnce checks that a play for only some of the hosts bootstraps no cluster, and that a second
// play for all hosts changes nothing.
func TestInventoryBootstrapsOnce(t *testing.T) {
	need.Programs(t, "the role for Ansible", "ansible-playbook")
	f := systemd.NewFleet(t, "/")
	inv := inventory{Fleet: f, hosts: []*machine.Machine{booted(f), booted(f)}}
	limit := "--limit=" + inv.hosts[0].Name
	inv.wantNoBootstrap(inv.hosts[0], limit)
	inv.play(true)
	f.WantHealthy(inv.hosts)
	inv.wantUnchanged()
	inv.wantUnchanged(limit)

	dir, _ := withSecret(f)
	f.WantContains(inv.play(false, secretIn(dir)), "First move the cluster onto the secret")
	f.WantCommand(inv.hosts[0], "grep -r -e https -e elastic-etcd-1- /etc/elastic-etcd", "1", "")
}

// TestInventoryKeepsSecret checks that a play changes nothing if it has the same secret, and fails if it has another
// one or none. Check mode must pass before and after the first play.
func TestInventoryKeepsSecret(t *testing.T) {
	need.Programs(t, "the role for Ansible", "ansible-playbook")
	f := systemd.NewFleet(t, "/")
	inv := inventory{Fleet: f, hosts: []*machine.Machine{booted(f)}}
	own, _ := withSecret(f)
	other, _ := withSecret(f)
	f.WantContains(inv.play(true, secretIn(own), "--check"), "would now install the packages, and start etcd")
	f.WantCommand(inv.hosts[0], "test -e /etc/elastic-etcd", "1", "")
	inv.play(true, secretIn(own))
	f.WantContains(inv.play(false, secretIn(other)), "is from another cluster")
	f.WantContains(inv.play(false), "would lose TLS")
	inv.wantUnchanged(secretIn(own))
	inv.wantUnchanged(secretIn(own), "--check")

	// An earlier version of the role did not apply the defaults of setup. The role must not add them to such a host.
	inv.hosts[0].Shell("sed -Ei '/defaults|PRIORITY|PRE_VOTE/d' " + systemd.ConfigFile + " && systemctl disable --now elastic-etcd-snapshot.timer")
	inv.wantUnchanged(secretIn(own))
}

func (inv inventory) wantUnchanged(args ...string) {
	inv.Helper()
	if out := inv.play(true, args...); regexp.MustCompile(`changed=[1-9]`).MatchString(out) {
		inv.Errorf("the play has changed something:\n%s", out)
	}
}

// TestInventoryAfterWipe checks that a play on wiped hosts fails with the line for a fresh start, and passes after it.
func TestInventoryAfterWipe(t *testing.T) {
	need.Programs(t, "the role for Ansible", "ansible-playbook")
	f := systemd.NewFleet(t, "/")
	m := booted(f)
	inv := inventory{Fleet: f, hosts: []*machine.Machine{m}}
	inv.play(true)
	m.Shell("systemctl stop etcd && rm -r /var/lib/etcd/* /etc/elastic-etcd/has-run")

	const line = "elastic-etcd repair --fresh-start --yes"
	f.WantContains(inv.play(false, "--extra-vars=elastic_etcd_start_timeout=86400"), line)
	f.Shell(m, line, "0")
	inv.play(true)
	f.WantHealthy(inv.hosts)
}
