//go:build long

package operations

import (
	"errors"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
)

// TestOperations runs the commands of the manual on clusters of three, and checks their effect.
func TestOperations(t *testing.T) {
	slots.Parallel(t)
	needJQ(t)
	for name, steps := range map[string][]func(*operated){
		"routine":   {(*operated).look, (*operated).measure, (*operated).restart, (*operated).reboot},
		"members":   {(*operated).repair, (*operated).leave, (*operated).evict, (*operated).uninstall},
		"snapshots": {(*operated).save, (*operated).tryRestore, (*operated).restore},
		"recovery":  {(*operated).recoverWithoutStoppedHost},
		"archived":  {(*operated).recoverWithoutArchivedHost},
		"behind":    {(*operated).restoreOnStaleSurvivor},
	} {
		t.Run(name, func(t *testing.T) {
			o := operate(systemd.NewFleet(t, "/"))
			for _, step := range steps {
				step(o)
				o.WantHealthy(o.hosts)
				o.WantKey(o.hosts[0])
			}
		})
	}
}

func needJQ(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("jq"); err != nil {
		t.Skip("NOT TESTED: the commands of the manual need jq")
	}
}

// operated is a cluster with a key. Its hosts have etcdutl and the timers.
type operated struct {
	*systemd.Fleet
	hosts []*machine.Machine
}

func operate(f *systemd.Fleet) *operated {
	f.Helper()
	util, err := etcds.Etcdutl()
	if err != nil {
		f.Fatal(err)
	}

	o, token := &operated{Fleet: f}, f.NewToken(3)
	for range 3 {
		m := f.NewHost(token, "ELASTIC_ETCD_TIMEOUT=2m")
		m.Copy(util, "/usr/bin/etcdutl")
		for _, unit := range []string{"metrics.service", "metrics.timer", "snapshot.service", "snapshot.timer"} {
			m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd-")+unit, "/etc/systemd/system/elastic-etcd-"+unit)
		}
		m.Boot()
		o.hosts = append(o.hosts, m)
	}

	for _, m := range o.hosts {
		systemd.WaitActive(m)
	}

	f.WantHealthy(o.hosts)
	f.WriteKey(o.hosts[0])
	return o
}

func addSettings(m *machine.Machine, lines string) {
	systemd.PutFile(m, systemd.ConfigFile, m.Run("cat", systemd.ConfigFile)+lines)
}

func (o *operated) look() {
	m := o.hosts[0]
	o.WantContains(o.FollowManual(m, "docs/reference/configuration.md", "## Change a setting"), "resume-running")
	o.WantContains(o.FollowManual(m, "docs/operations.md", "On a configured host:"), "resume-running")
	o.WantContains(o.FollowManual(m, "docs/reference/json.md", "## The steps of a command"), "promote-done\n")
	said := o.FollowManual(m, "docs/reference/json.md", "## `elastic-etcd plan`")
	if !strings.Contains(said, "resume-running\n") || strings.Contains(said, "null") {
		o.Errorf("jq prints %q", said)
	}
}

func (o *operated) measure() {
	m := o.hosts[0]
	m.Run("mkdir", "-p", "/var/lib/prometheus/node-exporter")
	addSettings(m, "ELASTIC_ETCD_METRICS_DIR=/var/lib/prometheus/node-exporter\n")
	m.Shell("systemctl enable --now elastic-etcd-metrics.timer")
	o.fire(m, "elastic-etcd-metrics.timer")
	m.Run("grep", "elastic_etcd", "/var/lib/prometheus/node-exporter/elastic-etcd-status.prom")
	o.WantContains(o.FollowManual(m, "docs/reference/metrics.md", "without a file"), "# TYPE elastic_etcd")
}

// fire starts the service of an enabled timer without waiting for the timer.
func (o *operated) fire(m *machine.Machine, timer string) {
	m.Shell("systemctl is-enabled " + timer + " && systemctl is-active " + timer)
	m.Run("systemctl", "start", systemd.UnitProperty(m, timer, "Unit"))
}

func (o *operated) restart() {
	m := o.hosts[0]
	for _, b := range []page.Block{
		page.After(o, "docs/restart.md", "## Restart etcd"),
		page.After(o, "docs/reference/tls-and-auth.md", "## Switch on TLS in a running cluster"),
		page.After(o, "docs/reference/images.md", "### Update them"),
	} {
		systemd.RetryScript(m, "elastic-etcd status --can-stop")
		before := systemd.EtcdProperty(m, "InvocationID")
		if m.Shell(b.Script()); systemd.EtcdProperty(m, "InvocationID") == before {
			o.Errorf("%s does not restart etcd", b.Place)
		}
	}
}

func (o *operated) reboot() {
	_, cron, _ := strings.Cut(page.After(o, "docs/restart.md", "reboot each host by cron").Text, " root ")
	for i, script := range []string{
		page.After(o, "docs/restart.md", "## Reboot a host").Script(),
		page.After(o, "docs/flatcar.md", "To decide yourself").Script(),
		"touch /run/reboot-required; PATH=/usr/bin:/bin; " + cron,
	} {
		m := o.hosts[i%len(o.hosts)]
		systemd.RetryScript(m, "elastic-etcd status --can-stop")
		o.Log(m.Try("sh", "-c", script)) // the shutdown may kill the shell
		m.WaitOff()
		m.Boot()
		systemd.WaitActive(m)
	}
}

func (o *operated) repair() {
	m := o.hosts[1]
	o.WantContains(m.Run("sh", "-c", page.After(o, "docs/members.md", "## Repair a host").Script()), "repair-done")
	m.Shell("test -d /var/lib/etcd/default/member.removed-*")
}

func (o *operated) leave() {
	m := o.hosts[2]
	o.FollowManual(m, "docs/members.md", "## Remove a running member")
	o.WantHealthy(o.hosts[:2])
	o.WantCommand(m, "systemctl start etcd", "1", "")
	o.WaitStatusText(m, "host-left")
	m.Shell("elastic-etcd repair --yes")
}

func (o *operated) evict() {
	m, dead := o.hosts[0], o.hosts[2]
	dead.PowerOff()
	o.FollowManual(m, "docs/members.md", "## Remove a dead member", "10.0.0.3", dead.Name)
	m.Run("journalctl", "--sync")
	o.WantContains(o.FollowManual(m, "docs/operations.md", "the journal still has the line"), "evict-dead")
	o.hosts = o.hosts[:2]
}

// uninstall removes one of two hosts from the cluster. The other one is not allowed to leave, and must keep its
// configuration.
func (o *operated) uninstall() {
	script := page.After(o, "docs/reference/removal.md", "### Take the host out of the cluster").Script()
	o.WantCommand(o.hosts[1], script, "0", "")
	o.WantCommand(o.hosts[1], "test -e "+systemd.ConfigFile, "1", "")
	o.WantCommand(o.hosts[0], script, "78", "rm -f "+systemd.ConfigFile)
	o.WantCommand(o.hosts[0], "test -e "+systemd.ConfigFile, "0", "")
	o.hosts = o.hosts[:1]
}

func (o *operated) save() {
	m := o.hosts[0]
	o.FollowManual(m, "docs/reference/backups.md", "## Save a snapshot every day")
	systemd.PutFile(m, "/usr/local/bin/copy-away", "#!/bin/sh\ncp \"$1\" /var/backups/copy.db.age\n")
	m.Run("chmod", "+x", "/usr/local/bin/copy-away")
	identity, err := agekeys.NewClassic()
	if err != nil {
		o.Fatal(err)
	}

	systemd.PutFile(m, "/root/etcd-backup.key", identity.String())
	addSettings(m, page.After(o, "docs/reference/backups.md", "To keep ten").Text+"ELASTIC_ETCD_SNAPSHOT_RECIPIENT="+identity.Recipient().String()+"\n")
	o.fire(m, "elastic-etcd-snapshot.timer")
	m.Run("elastic-etcd", "snapshot", "check", "--identity=/root/etcd-backup.key", "/var/backups/copy.db.age")
	m.Shell(`test -f "$(` + page.After(o, "docs/reference/json.md", "## `elastic-etcd snapshot save`").Script() + `)"`)
}

// tryRestore makes a snapshot of a copy of the database, and tests it beside the running member.
func (o *operated) tryRestore() {
	m := o.hosts[2]
	m.Shell("systemctl stop etcd && cp /var/lib/etcd/default/member/snap/db /root")
	o.WantContains(o.FollowManual(m, "docs/reference/systemd.md", "add the hash"), "is complete")
	m.Shell("systemctl start etcd")
	o.WantContains(o.FollowManual(m, "docs/backup.md", "## Test a restore", page.FromBucket, "/root/backup.db"), "can be restored")
}

func (o *operated) restore() {
	first, others := o.hosts[0], o.hosts[1:]
	for _, m := range others {
		o.FollowManual(m, "docs/disaster.md", "1. On each other host")
	}

	printed := o.FollowManual(first, "docs/disaster.md", "2. On the host with the key", page.FromBucket, "--identity /root/etcd-backup.key /var/backups/etcd")
	o.WantContains(printed, "restore-done")

	target := regexp.MustCompile(`--join=[^ ]+`)
	sample := page.After(o, "docs/disaster.md", "3. On each other host").Script()
	for _, m := range others {
		m.Shell(target.ReplaceAllLiteralString(sample, target.FindString(printed)))
	}
}

func (o *operated) recoverWithoutStoppedHost() {
	behind := o.hosts[2]
	behind.Shell("systemctl stop etcd")
	o.recoverFirst()
	o.WantCommand(behind, "systemctl start etcd", "1", "")
	o.WaitStatusText(behind, "recovered-without-us")
	o.FollowManual(behind, "docs/disaster.md", "## Hosts that a recovery left behind")
}

func (o *operated) recoverWithoutArchivedHost() {
	behind := o.hosts[2]
	o.FollowManual(behind, "docs/disaster.md", "every host that you leave behind")
	behind.Shell("cd /var/lib/etcd/default && test -d member.removed-* && test ! -e member")
	o.recoverFirst()
	behind.Shell("systemctl start etcd")
}

// restoreOnStaleSurvivor: the survivor was down during the last writes, which a snapshot in its directory has.
func (o *operated) restoreOnStaleSurvivor() {
	survivor, other := o.hosts[0], o.hosts[1]
	survivor.Shell("systemctl stop etcd")
	put := "etcdctl --endpoints=" + other.Addr + ":2379 --command-timeout=30s put /later value"
	file := strings.TrimSpace(other.Shell("for i in 1 2 3 4 5; do " + put + "; done >&2; elastic-etcd snapshot save 2>/dev/null | tail -n 1"))
	file = file[strings.LastIndex(file, "\n")+1:]
	copied := filepath.Join(o.TempDir(), "snapshot")
	if out, err := exec.Command("cp", other.Path(file), copied).CombinedOutput(); err != nil {
		o.Fatalf("%v: %s", err, out)
	}

	survivor.Copy(copied, file)
	other.PowerOff()
	o.hosts[2].PowerOff()
	lost := other.Name + "," + o.hosts[2].Name
	o.hosts = o.hosts[:1]
	survivor.Shell("systemctl start --no-block etcd")

	line := regexp.MustCompile(`elastic-etcd restore --yes [^&]+&& systemctl start \S+`)
	var printed string
	survivor.WaitFor("status to advise the restore", "etcd.service", func() error {
		out, _ := survivor.Try("sh", "-c", "pgrep -x etcd && elastic-etcd status 2>&1")
		if printed = line.FindString(out); printed == "" || strings.Contains(out, "recover --lost") {
			return errors.New(out)
		}
		return nil
	})

	o.Shell(survivor, "elastic-etcd recover --yes --lost="+lost, "78", "backup-ahead", printed, "--ignore-backups")
	o.Shell(survivor, printed+" && etcdctl --endpoints="+survivor.Addr+":2379 --command-timeout=30s get /later", "0", "value")
}

// recoverFirst recovers from the first host. The second joins with the plan, and the third is left behind.
func (o *operated) recoverFirst() {
	first, planned, behind := o.hosts[0], o.hosts[1], o.hosts[2]
	for _, m := range []*machine.Machine{planned, first} {
		o.FollowManual(m, "docs/reference/recovery-details.md", "**1. Stop etcd on all hosts")
	}

	o.FollowManual(first, "docs/reference/recovery-details.md", "**2. Collect.")
	plan := o.FollowManual(first, "docs/reference/recovery-details.md", "**3. ", "n2", planned.Name, "n3", behind.Name)
	id := strings.TrimPrefix(regexp.MustCompile(`--confirm \w+`).FindString(plan), "--confirm ")
	o.FollowManual(first, "docs/reference/recovery-details.md", "**4. ", "10128f7e", id)
	file := "/root/recovery-" + id + ".json"
	systemd.PutFile(planned, file, first.Run("cat", file))
	o.FollowManual(planned, "docs/reference/recovery-details.md", "**5. Let the other hosts join", "10128f7e", id)
	o.WantHealthy(o.hosts[:2])
}

// TestOperationsAlone runs those commands of the manual that need no cluster of three.
func TestOperationsAlone(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := f.Install()
	m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd-discovery.service"), "/etc/systemd/system/elastic-etcd-discovery.service")
	m.Boot()
	m.Run("mkdir", "-p", "/etc/elastic-etcd") // as the package does
	f.FollowManual(m, "docs/reference/discovery.md", "### Without a bucket", "10.0.0.100", m.Addr)
	f.WantContains(f.FollowManual(f.Discovery, "docs/reference/discovery.md", "Then ask it for a token", "discovery.example.org", m.Addr), m.Addr+":8087/")
}

// TestOperationsApt upgrades an etcd package that is pinned with apt-mark hold. The package must stay pinned.
func TestOperationsApt(t *testing.T) {
	f := systemd.NewFleet(t, machine.Root(t, "trixie"))
	token := f.NewToken(3)
	hosts := []*machine.Machine{f.BootWithoutEtcd(), f.BootWithoutEtcd(), f.BootWithoutEtcd()}
	for _, m := range hosts {
		f.Configure(m, token)
		m.Shell("systemctl mask etcd; " + systemd.InstallEtcd + "; systemctl unmask etcd; systemctl enable --now --no-block etcd")
	}

	f.WantHealthy(hosts)
	m := hosts[0]
	m.Shell(newerEtcd + "apt-mark hold etcd-server")
	before := systemd.EtcdProperty(m, "InvocationID")
	f.FollowManual(m, "docs/reference/packages.md", "**An upgrade of the package restarts etcd**")
	f.WantCommand(m, `dpkg-query -W -f '${Status} ${Version}\n' etcd-server`, "0", "hold ok installed 9\n")
	if systemd.EtcdProperty(m, "InvocationID") == before {
		t.Error("the package does not restart etcd")
	}

	f.WantHealthy(hosts)
}

// newerEtcd offers Debian's package as version 9, and answers the questions of apt.
const newerEtcd = `unset TMPDIR; mkdir -p /srv/apt; cd /srv/apt
dpkg-deb -R /var/cache/packages/etcd-server_*.deb tree
sed -i 's/^Version:.*/Version: 9/' tree/DEBIAN/control
dpkg-deb -Znone -b tree etcd.deb
{ dpkg-deb -f etcd.deb; stat --printf 'Filename: %n\nSize: %s\n' etcd.deb; echo "SHA256: $(sha256sum etcd.deb | cut -c-64)"; } >Packages
rm -f /etc/apt/sources.list.d/*
echo 'deb [trusted=yes] copy:/srv/apt ./' >/etc/apt/sources.list
echo 'APT::Get::Assume-Yes true;' >/etc/apt/apt.conf.d/yes
apt-get update
`
