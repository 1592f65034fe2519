//go:build tour

package e2e

import (
	"regexp"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/machine"
	"github.com/sttts/elastic-etcd/e2e/need"
)

// TestInventoryAdopts lets the role adopt a cluster that plain etcd has founded. Then a host is
// added, one is installed anew, and at last all lose their data.
func TestInventoryAdopts(t *testing.T) {
	need.Programs(t, "the role for Ansible", "ansible-playbook")
	f := newFleet(t, "/")
	inv := inventory{f, f.static(3)}
	for _, m := range inv.hosts {
		m.Boot()
	}
	f.wantHealthy(inv.hosts)
	first, last := inv.hosts[0], inv.hosts[2]
	f.writeKey(first)
	started := show(first, "InvocationID")

	last.Run("systemctl", "stop", "etcd")
	f.wantIn(inv.play(false), "is stopped, and has data in /var/lib/etcd/default")
	f.start(last)
	inv.play(true, "--limit="+last.Name)
	inv.wantUnchanged()
	f.typed(last, "elastic-etcd adopt", "0", "An earlier run wrote")

	added := f.booted()
	inv.hosts = append(inv.hosts, added)
	inv.play(true, "--limit="+added.Name)
	f.wantHealthy(inv.hosts)

	last.Shell("systemctl stop etcd && rm -rf /etc/elastic-etcd /etc/default/etcd /var/lib/etcd && systemctl daemon-reload")
	inv.play(true)
	f.wantHealthy(inv.hosts)
	f.wantKey(last)
	f.typed(first, "grep -r SIZE /etc/elastic-etcd", "0", `SIZE="4"`)
	if show(first, "InvocationID") != started {
		t.Error("a play has restarted an adopted etcd")
	}

	inv.hosts = []*machine.Machine{last, added} // the two that the role has configured
	first.PowerOff()
	for _, m := range inv.hosts {
		m.Shell("systemctl stop etcd && rm -rf /var/lib/etcd")
	}
	f.wantIn(inv.play(false, "-e", "elastic_etcd_start_timeout=0"), "This play has founded no cluster")
}

// TestInventoryOfPackages has hosts on which the package has started its cluster of one.
func TestInventoryOfPackages(t *testing.T) {
	need.Programs(t, "the role for Ansible", "ansible-playbook")
	f := newFleet(t, "/")
	inv := inventory{f, []*machine.Machine{f.booted(), f.booted()}}
	for _, m := range inv.hosts {
		f.start(m)
	}
	f.wantIn(inv.play(false), "do not run one cluster")
	f.typed(inv.hosts[0], "test -e "+configFile, "1", "")
}

// TestInventoryFoundsOnce: a play for a part of the hosts founds nothing, and a second play for all
// changes nothing.
func TestInventoryFoundsOnce(t *testing.T) {
	need.Programs(t, "the role for Ansible", "ansible-playbook")
	f := newFleet(t, "/")
	inv := inventory{f, []*machine.Machine{f.booted(), f.booted()}}
	limit := "--limit=" + inv.hosts[0].Name
	inv.wantNoFounding(inv.hosts[0], limit)
	inv.play(true)
	f.wantHealthy(inv.hosts)
	inv.wantUnchanged()
	inv.wantUnchanged(limit)

	dir, _ := f.withSecret()
	f.wantIn(inv.play(false, secretIn(dir)), "First move the cluster onto the secret")
	f.typed(inv.hosts[0], "grep -r -e https -e elastic-etcd-1- /etc/elastic-etcd", "1", "")
}

// TestInventoryKeepsSecret: a play changes nothing with the same secret, and fails with another or none.
// Check mode passes before and after the first play.
func TestInventoryKeepsSecret(t *testing.T) {
	need.Programs(t, "the role for Ansible", "ansible-playbook")
	f := newFleet(t, "/")
	inv := inventory{f, []*machine.Machine{f.booted()}}
	own, _ := f.withSecret()
	other, _ := f.withSecret()
	f.wantIn(inv.play(true, secretIn(own), "--check"), "would now install the packages, and start etcd")
	f.typed(inv.hosts[0], "test -e /etc/elastic-etcd", "1", "")
	inv.play(true, secretIn(own))
	f.wantIn(inv.play(false, secretIn(other)), "is from another cluster")
	f.wantIn(inv.play(false), "would lose TLS")
	inv.wantUnchanged(secretIn(own))
	inv.wantUnchanged(secretIn(own), "--check")

	// A host without the defaults of setup, as an earlier role has left it, stays so.
	inv.hosts[0].Shell("sed -Ei '/defaults|PRIORITY|PRE_VOTE/d' " + configFile + " && systemctl disable --now elastic-etcd-snapshot.timer")
	inv.wantUnchanged(secretIn(own))
}

func (inv inventory) wantUnchanged(args ...string) {
	inv.Helper()
	if out := inv.play(true, args...); regexp.MustCompile(`changed=[1-9]`).MatchString(out) {
		inv.Errorf("the play has changed something:\n%s", out)
	}
}
