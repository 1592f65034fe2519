//go:build long

package provisioning

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

func init() { siteMinors = "3.6 3.7" }

// withVersion returns the arguments of a play that takes a version of etcd from the site.
func withVersion(version string, more ...string) []string {
	return append([]string{"-e", "elastic_etcd_repository=http://packages.example.org", "-e", "elastic_etcd_etcd_version=" + version}, more...)
}

// reachesSite lets a machine install packages from the test's web site. Call it before the machine boots.
func reachesSite(f *systemd.Fleet, m *machine.Machine) {
	m.Write("/etc/hosts", "127.0.0.1 localhost\n"+systemd.PackageSiteAddr+" packages.example.org deb.debian.org\n", 0o644)
	asDebian(f, m)
	quickly(f, m)
}

// TestInventoryUpgrades upgrades a cluster without a secret from the etcd of Debian 13 to 3.7, by setting one variable
// of the role.
func TestInventoryUpgrades(t *testing.T) {
	program := newestAnsible(t)
	f := systemd.NewFleet(t, "/")
	openSite(f)
	old, err := etcds.Binary("3.5.16")
	if err != nil {
		t.Fatal(err)
	}

	inv := inventory{Fleet: f, hosts: f.StaticHosts(3)}
	inv.program = program
	for _, m := range inv.hosts {
		m.Copy(old, "/usr/bin/etcd")
		f.AddEtcdPackages(m, "3.5") // as an unpacked release
		reachesSite(f, m)
		m.Boot()
	}

	f.WantHealthy(inv.hosts)
	first := inv.hosts[0]
	f.WriteKey(first)
	f.WantContains(inv.play(false, withVersion("3.4")...), "Give 3.5 or later")
	f.WantContains(inv.play(false, withVersion("3.7", "--limit="+first.Name)...), "without --limit")
	f.WantEtcdProgram(first, "/usr/bin/etcd")

	t.Log(inv.play(true, withVersion("3.7")...))
	f.WantHealthy(inv.hosts)
	for _, m := range inv.hosts {
		f.WantEtcdProgram(m, systemd.PackagesDir+"/3.7/etcd")
		f.WantKey(m)
		f.WantCommand(m, "apt-mark showhold", "0", "elastic-etcd-etcd-3.6\nelastic-etcd-etcd-3.7\n")
	}

	f.Shell(first, "elastic-etcd snapshot check $(ls -tr /var/backups/etcd/*.db | head -n 1)", "0", "3.5")
	inv.wantUnchanged(withVersion("3.7")...)
	f.Shell(first, "dpkg --force-hold --remove elastic-etcd-etcd-3.7", "1", "could not start again")
	f.Shell(first, "dpkg --force-hold --remove elastic-etcd-etcd-3.6", "0")
}

// TestInventoryOnRHEL bootstraps a cluster with a secret on a host without any etcd, and upgrades it to an exact patch
// release. The host is really a Debian with dnf.
func TestInventoryOnRHEL(t *testing.T) {
	need.Programs(t, "the role for Ansible", "ansible-playbook", "dnf")
	f := systemd.NewFleet(t, "/")
	openSite(f)
	m := f.Machine()
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd")
	m.Link("/usr/bin/elastic-etcd", "/etc/systemd/system-generators/elastic-etcd-generator")
	hasMaintain(m)
	reachesSite(f, m)
	m.Write("/etc/os-release", "NAME=\"Red Hat Enterprise Linux\"\nID=rhel\nVERSION_ID=9.4\n", 0o644)
	m.Write("/etc/redhat-release", "Red Hat Enterprise Linux release 9.4 (Plow)\n", 0o644)
	m.Write("/etc/dnf/dnf.conf", "[main]\nexcludepkgs=kernel*\n", 0o644)
	m.Write("/etc/yum.repos.d/redhat.repo", "", 0o644)
	m.Boot()
	login(m, ownShell)
	inv := inventory{Fleet: f, hosts: []*machine.Machine{m}}
	dir, _ := withSecret(f)
	always := []string{secretIn(dir), "-e", `{"elastic_etcd_packages": ["etcd"], "elastic_etcd_restart_if": [0, 3]}`}

	t.Log(inv.play(true, withVersion("3.6", always...)...))
	f.WantEtcdProgram(m, systemd.PackagesDir+"/3.6/etcd")
	f.Shell(m, "ls /var/backups/etcd/*.db", "2")

	release, err := etcds.Full("3.7")
	if err != nil {
		t.Fatal(err)
	}

	t.Log(inv.play(true, withVersion(release, always...)...))
	f.WantEtcdProgram(m, systemd.PackagesDir+"/3.7/etcd")
	f.Shell(m, "ls /var/backups/etcd/*.db && cat /etc/dnf/dnf.conf", "0", "\nexcludepkgs=kernel* elastic-etcd-etcd-3.6 elastic-etcd-etcd-3.7\n")
	f.Shell(m, "dnf -y --releasever=9 reinstall elastic-etcd-etcd-3.7", "1", "No match for argument")
	inv.wantUnchanged(withVersion(release, always...)...)
	f.WantContains(inv.play(false, withVersion("3.6", always...)...), "does not downgrade")

	setting := []string{"-v", "-e", `{"elastic_etcd_settings": {"ETCD_LOG_LEVEL": "warn"}}`}
	if out := inv.play(true, withVersion(release, slices.Concat(always, setting)...)...); !strings.Contains(out, "RUNNING HANDLER") {
		t.Errorf("a new setting has restarted nothing:\n%s", out)
	}

	f.WantEnviron(m, "etcd.service", "ETCD_LOG_LEVEL=warn")
}

// hasMaintain installs the units that renew certificates, as the package does.
func hasMaintain(m *machine.Machine) {
	for _, unit := range []string{"elastic-etcd-maintain.service", "elastic-etcd-maintain.timer"} {
		m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/")+unit, "/usr/lib/systemd/system/"+unit)
	}
}
