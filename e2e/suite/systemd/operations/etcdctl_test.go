//go:build long

package operations

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestOperationsEtcdctl runs those commands of the manual that need etcdctl.
func TestOperationsEtcdctl(t *testing.T) {
	slots.Parallel(t)
	for name, test := range map[string]func(*systemd.Fleet, *machine.Machine){
		"localhost": getsAddress,
		"space":     freesSpace,
		"mark":      setsRecoveryMarker,
		"auth":      switchesAuthOn,
		"downgrade": preparesDowngrade,
	} {
		t.Run(name, func(t *testing.T) {
			f := systemd.NewFleet(t, "/")
			m := f.Install()
			m.Copy(etcdctl(f), "/usr/bin/etcdctl")
			test(f, m)
		})
	}
}

// withoutSecret is a replacement that leaves etcdctl at its default endpoint, because these hosts have no admin
// credentials.
var withoutSecret = []string{`eval "$(elastic-etcd client env)"`, "true"}

// etcdctl builds the etcdctl of the system extension.
func etcdctl(f *systemd.Fleet) string {
	f.Helper()
	program := f.TempDir() + "/etcdctl"
	f.RunLocal("go", "-C", repo.Path("e2e/etcds/3.6"), "build", "-o", program, "go.etcd.io/etcd/etcdctl/v3")
	return program
}

// bootstrapsAlone boots a cluster of one, which also listens at localhost.
func bootstrapsAlone(f *systemd.Fleet, m *machine.Machine, settings ...string) {
	f.Enable(m, f.NewToken(1), append(settings, "ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379")...)
	m.Boot()
	systemd.WaitActive(m)
}

func getsAddress(f *systemd.Fleet, m *machine.Machine) {
	m.Boot()
	m.Run("systemctl", "start", "etcd")
	id, _, _ := strings.Cut(m.Shell("etcdctl member list 2>/dev/null"), ",")
	f.WantCommand(m, "elastic-etcd status -endpoints=http://localhost:2379", "3", id)

	// These are the steps of "Grow a single member on localhost" in docs/adopt.md.
	const urls = `ETCD_INITIAL_ADVERTISE_PEER_URLS=http://HOST:2380
ETCD_LISTEN_PEER_URLS=http://HOST:2380
ETCD_LISTEN_CLIENT_URLS=http://HOST:2379,http://127.0.0.1:2379
ETCD_ADVERTISE_CLIENT_URLS=http://HOST:2379
`
	systemd.PutFile(m, "/etc/default/etcd", strings.ReplaceAll(urls, "HOST", m.Addr))
	f.Shell(m, "systemctl restart etcd && elastic-etcd adopt --yes", "0")

	f.WantCommand(m, "etcdctl member list", "0", m.Addr+":2380")
}

func freesSpace(f *systemd.Fleet, m *machine.Machine) {
	const write = "printf %0100000d 0 | etcdctl put large"
	bootstrapsAlone(f, m, "ETCD_QUOTA_BACKEND_BYTES=16000000")
	m.Shell("while " + write + "; do :; done")
	f.WantCommand(m, "etcdctl alarm list", "0", "NOSPACE")
	f.FollowManual(m, "docs/space.md", "When a database reaches")
	f.WantCommand(m, write, "0", "OK")
}

func setsRecoveryMarker(f *systemd.Fleet, m *machine.Machine) {
	bootstrapsAlone(f, m)
	f.FollowManual(m, "docs/reference/recovery-details.md", "the marker yourself", withoutSecret...)
	f.WantCommand(m, "etcdctl get "+joiner.RecoveryMarkerKey, "0", "by-hand")
}

func switchesAuthOn(f *systemd.Fleet, m *machine.Machine) {
	m.Write("/etc/elastic-etcd/password", "secret\n", 0o600)
	bootstrapsAlone(f, m, "ELASTIC_ETCD_USER=root", "ELASTIC_ETCD_PASSWORD_FILE=/etc/elastic-etcd/password")
	for _, b := range []page.Block{
		page.After(f, "docs/reference/tls-and-auth.md", "2. Make a user for each client"),
		page.After(f, "docs/reference/tls-and-auth.md", "3. Switch auth on"),
	} {
		m.Run("sh", "-c", `yes secret | sh -ec "$0"`, b.Script())
	}
	f.WantCommand(m, "etcdctl --user=patroni:secret put /service/a b", "0", "OK")
	f.WantCommand(m, "etcdctl --user=patroni:secret put /other b", "1", "permission denied")
	f.WantCommand(m, "elastic-etcd status", "3", "1 of 1 voter healthy")
}

func preparesDowngrade(f *systemd.Fleet, m *machine.Machine) {
	bootstrapsAlone(f, m)
	version := "curl -s --noproxy '*' http://localhost:2379/version | grep "
	systemd.RetryScript(m, version+`'"etcdcluster":"3.6'`)
	// The manual downgrades from 3.7. This host runs 3.6, and has no package of an older etcd.
	onlyPrepare := []string{"elastic-etcd upgrade --to=3.6", "true", " 3.6", " 3.5"}
	f.FollowManual(m, "docs/restart.md", "### Downgrade etcd", append(onlyPrepare, withoutSecret...)...)
	systemd.RetryScript(m, version+`'"etcdcluster":"3.5'`)
}
