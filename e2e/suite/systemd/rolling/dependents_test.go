package rolling

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const patroniUnit = "patroni@15-main.service"

// debianPatroniConfig is a format string. Its arguments are the address of the host, the directory of PostgreSQL's
// programs, and the addresses of the members.
const debianPatroniConfig = `scope: 15-main
name: db1
restapi: {listen: "%[1]s:8008", connect_address: "%[1]s:8008"}
etcd3:
  hosts: %[3]s
  protocol: https
  cacert: /etc/patroni/etcd/ca.pem
  cert: /etc/patroni/etcd/client.pem
  key: /etc/patroni/etcd/client-key.pem
bootstrap:
  dcs: {ttl: 90, loop_wait: 2, retry_timeout: 40}
  initdb: [no-sync]
postgresql:
  listen: %[1]s:5432
  connect_address: %[1]s:5432
  bin_dir: %[2]s
  data_dir: /var/lib/postgresql/patroni
  pg_hba: [local all all trust, host all all all trust]
  parameters: {unix_socket_directories: /tmp, shared_buffers: 16MB, fsync: "off"}
  authentication:
    superuser: {username: postgres, password: test}
    replication: {username: replicator, password: test}
`

// hostsOfThisRoot boots a cluster on the root file system of the test machine, which has Patroni and Perl. Auth is off,
// so that debianPatroniConfig needs no password.
func hostsOfThisRoot(t *testing.T, n int) (f *systemd.Fleet, hosts []*machine.Machine) {
	slots.Parallel(t)
	need.Programs(t, "setup", "etcdctl")
	f = &systemd.Fleet{T: t, Site: machine.New(t, "/"), Elastic: cluster.New(t).Binary()}
	var addresses []string
	for range n {
		m := f.BootWithPackage()
		hosts, addresses = append(hosts, m), append(addresses, m.Addr)
	}

	secret := hosts[0].Run("elastic-etcd", "secret", "new")
	for _, m := range hosts {
		f.AddEtcdPackages(m, "3.5")
		systemd.PutFile(m, "/root/etcd.secret", secret)
		timerEvery(m, "10s")
		f.Shell(m, "chmod 600 etcd.secret; elastic-etcd setup --secret-file etcd.secret --new --no-block --auth=no --dead-after 2s --hosts "+strings.Join(addresses, ","), "0")
	}

	systemd.WaitActive(hosts[0])
	return f, hosts
}

// upgradePatroni replaces the modules of Debian's package with those of the current Patroni.
func upgradePatroni(f *systemd.Fleet, m *machine.Machine) {
	archive := filepath.Join(f.TempDir(), "patroni.tar")
	if out, err := exec.Command("tar", "-cf", archive, "-C", scenario.CurrentPatroniModules(f.T), "patroni").CombinedOutput(); err != nil {
		f.Fatalf("tar: %v: %s", err, out)
	}
	m.Copy(archive, "/root/patroni.tar")
	m.Shell("cd " + cluster.OldPatroni3 + " && rm -r patroni && tar -xf /root/patroni.tar")
}

// startDebianPatroni starts Debian's own template unit, with the dependency that many guides add. It returns a
// function that fails the test if Patroni or PostgreSQL has restarted since.
func startDebianPatroni(f *systemd.Fleet, m *machine.Machine, hosts []*machine.Machine) (wantSamePrimary func()) {
	var endpoints []string
	for _, h := range hosts {
		endpoints = append(endpoints, h.Addr+":2379")
	}

	bin := strings.TrimSpace(m.Shell("ls -d /usr/lib/postgresql/*/bin | tail -n 1"))
	systemd.PutFile(m, "/etc/patroni/15-main.yml", fmt.Sprintf(debianPatroniConfig, m.Addr, bin, strings.Join(endpoints, ",")))
	systemd.PutFile(m, "/etc/systemd/system/patroni@.service.d/etcd.conf", "[Unit]\nRequires=etcd.service\nAfter=etcd.service\n")
	f.Shell(m, "elastic-etcd client add patroni --prefix /service/ --out /etc/patroni/etcd >/dev/null && chown -R postgres: /etc/patroni"+
		" && systemctl daemon-reload && systemctl start "+patroniUnit, "0")
	primary := func() (state string) {
		m.WaitFor("a primary with the leader key", patroniUnit, func() (err error) {
			state, err = m.Try("sh", "-ec", `eval "$(elastic-etcd client env)"; etcdctl get /service/15-main/leader | grep db1
				`+bin+`/psql -h /tmp -U postgres -qAtc 'create table if not exists t(); select pg_postmaster_start_time()' 2>/dev/null`)
			return err
		})
		return state + systemd.UnitProperty(m, patroniUnit, "InvocationID")
	}

	before := primary()
	return func() {
		f.Helper()
		if now := primary(); now != before {
			f.Fatalf("Patroni or its primary has restarted: %q, and before %q", now, before)
		}
	}
}

var printedRemedy = regexp.MustCompile(`which restarts nothing, run:\s+(.*systemctl daemon-reload)`)

// TestSystemdPatroniRequiresEtcd checks that a Patroni whose unit requires etcd keeps its primary through a rolling
// restart and through a failed start. If systemd cannot restart etcd without stopping Patroni, the restart is refused,
// and the printed command removes the obstacle.
func TestSystemdPatroniRequiresEtcd(t *testing.T) {
	scenario.NeedPatroni(t)
	f, hosts := hostsOfThisRoot(t, 3)
	typing, db := hosts[0], hosts[1]
	waitAllHealthy(typing)
	upgradePatroni(f, db)
	wantSamePrimary := startDebianPatroni(f, db, hosts)

	f.Shell(db, "elastic-etcd check-config", "0", "warning: systemd stops "+patroniUnit)
	typing.WaitFor("doctor to name the risk of another host", "elastic-etcd-maintain.service", func() error {
		_, err := typing.Try("sh", "-c", "elastic-etcd doctor -o json | grep stops-with-etcd")
		return err
	})

	f.Shell(typing, restartAll+" --dry-run", "0", patroniUnit)
	before := etcdRuns(hosts)
	f.Shell(typing, restartAll, "0", patroniUnit)
	if now := etcdRuns(hosts); slices.ContainsFunc(now, func(run string) bool { return slices.Contains(before, run) }) {
		t.Fatalf("an etcd has not restarted: %q, and before %q", now, before)
	}

	wantSamePrimary()

	db.Shell("echo ETCD_LISTEN_METRICS_URLS=http://" + occupyPort(db) + " >>" + systemd.ConfigFile)
	f.Shell(db, "elastic-etcd restart", "78", "address already in use", "etcd stays stopped")
	if state := systemd.EtcdProperty(db, "SubState"); strings.HasPrefix(state, "auto-restart") {
		t.Fatalf("systemd will try again: %s", state)
	}

	f.Shell(db, "sed -i /METRICS_URLS/d "+systemd.ConfigFile+" && elastic-etcd restart", "0")
	wantSamePrimary()

	systemd.PutFile(db, "/etc/systemd/system/prepare.service", "[Unit]\nBefore=etcd.service\n[Service]\nType=oneshot\nExecStart=/bin/touch /run/prepared\n")
	db.Shell("systemctl add-requires etcd.service prepare.service")
	before = etcdRuns(hosts)
	refusal := f.Shell(typing, restartAll, "78", "would stop "+patroniUnit, "requires prepare.service")
	if !slices.Equal(etcdRuns(hosts), before) {
		t.Fatal("an etcd has restarted before the refusal")
	}

	f.Shell(db, printedRemedy.FindStringSubmatch(refusal)[1], "0")
	f.Shell(db, "elastic-etcd restart && test -e /run/prepared && ! elastic-etcd check-config | grep patroni", "0")
	wantSamePrimary()

	db.Shell("systemctl add-requires " + patroniUnit + " etcd.service")
	f.Shell(db, "elastic-etcd leave", "0")
	f.Shell(db, "systemctl is-active "+patroniUnit, "0")
}

// TestSystemdNeedrestart checks that Debian's needrestart restarts neither etcd nor elastic-etcd after an update of
// their binaries.
func TestSystemdNeedrestart(t *testing.T) {
	cache, _ := etcds.CacheDir()
	debs, _ := filepath.Glob(filepath.Join(cache, "../debian/needrestart/*.deb"))
	if len(debs) == 0 {
		t.Skip("NOT TESTED: this needs Debian's package of needrestart (.ci/run downloads it)")
	}

	need.Programs(t, "needrestart", "dpkg-deb", "perl")
	f, hosts := hostsOfThisRoot(t, 1)
	m := hosts[0]
	for _, deb := range debs {
		m.Copy(deb, "/root/debs/"+filepath.Base(deb))
	}

	m.Shell("for deb in /root/debs/*.deb; do dpkg-deb --fsys-tarfile $deb | tar -x -C / --keep-directory-symlink; done")

	// Each of these units matches a different rule of our needrestart configuration. The last one matches none, and
	// shows that needrestart does restart units.
	const packaged = "/usr/libexec/elastic-etcd/etcd-3.5/etcd"
	m.Shell("install -D /bin/sleep " + packaged + "; install /bin/sleep /usr/bin/other")
	systemd.PutFile(m, "/run/systemd/generator/member@1.service.d/10-elastic-etcd.conf", "")
	spared := []string{"etcd.service"}
	for unit, program := range map[string]string{"unwired": packaged, "member@1": "other", "elastic-etcd-promote-x": "other"} {
		m.Run("systemd-run", "--property=Type=exec", "--unit="+unit+".service", program, "infinity")
		spared = append(spared, unit+".service")
	}

	m.Run("systemd-run", "--property=Type=exec", "--unit=etcd-exporter.service", "other", "infinity")
	m.Shell("for p in " + packaged + " " + systemd.PackagesDir + "/3.5/etcd /usr/bin/other; do cp -p $p $p.new; mv $p.new $p; done")
	invocations := func(units ...string) string {
		return m.Run(append([]string{"systemctl", "show", "-P", "InvocationID"}, units...)...)
	}

	const needrestart = "needrestart -l -u NeedRestart::UI::stdio -r "
	due, _, _ := strings.Cut(f.Shell(m, needrestart+"l", "0"), "being deferred")
	for _, unit := range spared {
		f.WantContains(due, " "+unit)
	}

	m.Copy(repo.Path("contrib/needrestart/elastic-etcd.conf"), "/etc/needrestart/conf.d/elastic-etcd.conf")
	m.Copy(repo.Path("packaging/etcd/needrestart.conf"), "/root/template")
	m.Shell("sed s/@MINOR@/3.5/g /root/template >/etc/needrestart/conf.d/elastic-etcd-etcd-3.5.conf")
	before, other := invocations(spared...), invocations("etcd-exporter")
	f.Shell(m, needrestart+"a", "0", "being deferred")
	if invocations(spared...) != before || invocations("etcd-exporter") == other {
		t.Error("needrestart must restart the other unit, and none of ours")
	}
}
