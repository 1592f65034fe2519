package adopt

import (
	"fmt"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const (
	etcdYAML = "/etc/etcd/etcd.yml"
	setQuota = "elastic-etcd config set --yes ETCD_QUOTA_BACKEND_BYTES=3GB"
)

// adoptedSingle boots and adopts the only member of a cluster.
func adoptedSingle(f *systemd.Fleet, hasYAML bool) *machine.Machine {
	need.Programs(f.T, "etcd's metrics and elastic-etcd's JSON", "curl", "jq")
	m := f.StaticHosts(1)[0]
	if hasYAML {
		m.Write("/etc/default/etcd", "DAEMON_ARGS=--config-file="+etcdYAML+"\n", 0o644)
		m.Write(etcdYAML, fmt.Sprintf(`name: %[1]s
data-dir: /var/lib/etcd/default
listen-peer-urls: http://%[2]s:2380
listen-client-urls: http://%[2]s:2379
initial-advertise-peer-urls: http://%[2]s:2380
advertise-client-urls: http://%[2]s:2379
initial-cluster: %[1]s=http://%[2]s:2380
enable-grpc-gateway: true
`, m.Name, m.Addr), 0o644)
	}

	installTimersAndSecret(m)
	m.Write("/etc/systemd/system/elastic-etcd-maintain.timer.d/fast.conf", "", 0o644)
	m.Boot()
	systemd.WaitActive(m)

	f.WriteKey(m)
	f.Shell(m, adoptAll, "0", "elastic-etcd detach --yes")
	return m
}

func wantQuota(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	f.Shell(m, "curl -s --noproxy '*' http://"+m.Addr+":2379/metrics | grep ^etcd_server_quota", "0", "3e+09")
}

// TestSystemdUndoAdoption undoes an adoption at once, and a second one after a change of the quota.
func TestSystemdUndoAdoption(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := adoptedSingle(f, true)
	f.Shell(m, "elastic-etcd detach --yes && systemctl restart etcd && ! systemctl cat etcd | grep -e elastic -e detached", "0")

	const hold = "elastic-etcd-hold.service"
	m.Copy(repo.Path("contrib/systemd/usr/lib/systemd/system/"+hold), "/etc/systemd/system/"+hold)
	m.Shell("sed -i 's,^ExecStop=.*,ExecStop=+/bin/touch /var/lib/held,' /etc/systemd/system/" + hold)
	f.Shell(m, adoptAll+" && "+setQuota+" && systemctl enable --now "+hold, "0")
	f.Shell(m, "elastic-etcd detach --yes", "0")
	f.Shell(m, "systemctl list-units --no-legend 'elastic-etcd*' | grep .", "1")
	f.Shell(m, "test -e /var/lib/held", "1")

	m.Copy(repo.Path("packaging/scripts/preremove.sh"), "/root/preremove")
	f.Shell(m, "/root/preremove remove && rm /usr/bin/elastic-etcd /etc/systemd/system-generators/elastic-etcd-generator", "0")
	m.Reboot()
	systemd.WaitActive(m)
	f.WantKey(m)
	wantQuota(f, m)
}
