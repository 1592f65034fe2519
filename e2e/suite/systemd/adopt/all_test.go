package adopt

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
)

const adoptAll = "elastic-etcd adopt --all --signing-secret-file etcd.secret --yes"

// TestSystemdAdoptAll adopts a hand-made cluster over http, of which one host was adopted earlier. It then replaces a
// host, and resets root's password.
func TestSystemdAdoptAll(t *testing.T) {
	need.Programs(t, "a client with its own settings", "etcdctl")
	f := systemd.NewFleet(t, "/")
	hosts, spare := f.StaticHosts(3), f.Install()
	a, b, c := hosts[0], hosts[1], hosts[2]
	installTimersAndSecret(a, b, c, spare)
	for _, m := range append(hosts, spare) {
		m.Boot()
	}

	for _, m := range hosts {
		systemd.WaitActive(m)
	}

	before := etcdRuns(hosts)
	f.Shell(a, "elastic-etcd adopt --yes", "0", "are off")
	f.ShellWithoutChange(a, "elastic-etcd adopt --all --yes", "2", "elastic-etcd secret new")
	f.Shell(a, adoptAll, "0", "ELASTIC_ETCD_SIGNING_SECRET_FILE")
	f.ShellWithoutChange(a, "elastic-etcd secret new | elastic-etcd adopt --all --yes --secret-file=-", "78", "does not overwrite")
	f.Shell(a, adoptAll, "0", "Nothing was changed")
	f.ShellWithoutChange(b, "elastic-etcd adopt --all --signing-secret-file etcd.secret", "0", "Would enable")
	f.Shell(b, adoptAll, "0")
	systemd.RetryScript(b, "! systemctl list-jobs | grep elastic-etcd") // adopt does not wait for a slow run
	f.Shell(b, "elastic-etcd snapshot list", "0", "1 frequent snapshot")
	f.Shell(b, "elastic-etcd doctor || true", "0", "The history of this host begins at")
	shown := page.Pasted(f, "docs/adopt.md", "# "+adoptAll+"\n")
	f.Shell(c, shown.Commands[0], "0", "in a cluster of 3", "Wrote "+systemd.ConfigFile, "Enabled elastic-etcd-maintain.timer and elastic-etcd-snapshot.timer.")
	if etcdRuns(hosts) != before {
		t.Error("adopt has restarted etcd")
	}

	etcdctl := func(m *machine.Machine) string {
		return "etcdctl --dial-timeout=30s --command-timeout=30s --endpoints=http://" + m.Addr + ":2379 "
	}

	f.Shell(a, etcdctl(a)+"put /app/key kept", "0")
	f.Shell(a, "elastic-etcd client env", "2", "only signs")
	f.Shell(a, "elastic-etcd config set --yes ETCD_QUOTA_BACKEND_BYTES=3221225472", "0") // for the new host
	systemd.RetryScript(a, "elastic-etcd status >/root/status")
	if status := a.Run("cat", "/root/status"); strings.Contains(status, "secret") {
		f.Errorf("status takes the secret for the start of a migration:\n%s", status)
	}

	f.Shell(c, "elastic-etcd leave && systemctl stop etcd elastic-etcd-maintain.timer", "0")
	f.Shell(a, "elastic-etcd resize 3", "0", "setup --signing-secret-file")
	f.FollowManual(spare, "docs/adopt.md", "A [new host]", "10.0.0.1", a.Addr, "10.0.0.2", b.Addr, "10.0.0.3", spare.Addr)
	f.Shell(spare, etcdctl(spare)+"get /app/key", "0", "kept")
	f.WantEnviron(spare, "etcd.service", "ETCD_QUOTA_BACKEND_BYTES=3221225472")

	f.Shell(a, etcdctl(a)+"user add root:forgotten && "+etcdctl(a)+"auth enable", "0")
	a.Shell(`cp /etc/default/etcd /root/etcd.env; sed -i -E 's|^(ETCD_LISTEN_CLIENT_URLS=)"http:(.*)"|\1http:\2,https:\2|' /etc/default/etcd`)
	f.FollowManual(a, "docs/reference/tls-and-auth.md", "The admin certificate from a secret", "passwd root", "passwd root --interactive=false <<<new")
	a.Shell("cp /root/etcd.env /etc/default/etcd; sed -i /^ELASTIC_ETCD_SECRET_FILE/d " + systemd.ConfigFile + "; systemctl restart etcd")
	f.Shell(a, etcdctl(a)+"--user=root:new get /app/key", "0", "kept")
}

// TestSystemdAdoptHostThatRanAlone follows the advice for a host whose etcd logs "cluster ID mismatch".
func TestSystemdAdoptHostThatRanAlone(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	hosts := f.StaticHosts(3)
	a, b, alone := hosts[0], hosts[1], hosts[2]
	alone.Write("/etc/systemd/system/etcd.service.d/alone.conf", "[Service]\nEnvironmentFile=/etc/alone.env\n", 0o644)
	alone.Write("/etc/alone.env", "ETCD_INITIAL_CLUSTER="+alone.Name+"=http://"+alone.Addr+":2380\n", 0o644)
	for _, m := range hosts {
		m.Boot()
	}

	for _, m := range []*machine.Machine{a, b, alone} {
		systemd.WaitActive(m)
	}

	alone.Shell("rm -r /etc/systemd/system/etcd.service.d; systemctl daemon-reload")
	f.WriteKey(a)
	f.Shell(a, "elastic-etcd adopt --yes", "0", "cluster ID mismatch")
	f.Shell(a, "elastic-etcd doctor || true", "0", "elastic-etcd adopt")
	said := f.Shell(alone, "elastic-etcd adopt --yes", "78", "cluster ID mismatch")
	f.Shell(alone, regexp.MustCompile(`systemctl stop .*`).FindString(said), "0")
	f.WantHealthy(hosts)
	f.WantKey(alone)
	f.Shell(alone, "test -d /var/lib/etcd/default/member.alone/wal && elastic-etcd adopt", "0")
}

// installTimersAndSecret gives hosts that are off the units of elastic-etcd's package, and the same /root/etcd.secret.
func installTimersAndSecret(hosts ...*machine.Machine) {
	line := secret.New().Reveal()
	for _, m := range hosts {
		for _, unit := range []string{"maintain.service", "maintain.timer", "wake.service", "secret@.service",
			"snapshot.service", "snapshot.timer", "frequent.service", "frequent.timer"} {
			m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/elastic-etcd-")+unit, "/etc/systemd/system/elastic-etcd-"+unit)
		}
		m.Write("/etc/systemd/system/elastic-etcd-maintain.timer.d/fast.conf", "[Timer]\nOnActiveSec=1s\nOnUnitInactiveSec=10s\nRandomizedDelaySec=0\n", 0o644)
		m.Write("/root/etcd.secret", line+"\n", 0o600)
	}
}

func etcdRuns(hosts []*machine.Machine) (ids string) {
	for _, m := range hosts {
		ids += systemd.EtcdProperty(m, "InvocationID")
	}
	return ids
}
