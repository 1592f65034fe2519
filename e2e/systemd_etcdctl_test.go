//go:build tour

package e2e

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/machine"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestOperationsEtcdctl types the commands of the pages that need etcdctl.
func TestOperationsEtcdctl(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*fleet, *machine.Machine){
		"localhost": (*fleet).getsAddress,
		"space":     (*fleet).freesSpace,
		"mark":      (*fleet).setsMark,
		"auth":      (*fleet).switchesAuthOn,
		"downgrade": (*fleet).preparesDowngrade,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(t, "/")
			m := f.install()
			m.Copy(f.etcdctl(), "/usr/bin/etcdctl")
			test(f, m)
		})
	}
}

// withoutSecret leaves etcdctl at its default endpoint, because these hosts have no admin's files.
var withoutSecret = []string{`eval "$(elastic-etcd client env)"`, "true"}

// etcdctl builds the etcdctl of the system extension.
func (f *fleet) etcdctl() string {
	f.Helper()
	program := f.TempDir() + "/etcdctl"
	f.command("go", "-C", "etcds/3.6", "build", "-o", program, "go.etcd.io/etcd/etcdctl/v3")
	return program
}

// foundsAlone boots a cluster of one, which also listens at localhost.
func (f *fleet) foundsAlone(m *machine.Machine, settings ...string) {
	f.enable(m, f.token(1), append(settings, "ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379")...)
	m.Boot()
	waitActive(m)
}

func (f *fleet) getsAddress(m *machine.Machine) {
	m.Boot()
	m.Run("systemctl", "start", "etcd")
	id, _, _ := strings.Cut(m.Shell("etcdctl member list 2>/dev/null"), ",")
	f.typed(m, "elastic-etcd status -endpoints=http://localhost:2379", "3", id)
	f.follow(m, "docs/adopt.md", "2. Update the entry of the member", "ID", id)
	f.typed(m, "etcdctl member list", "0", m.Addr+":2380")
}

func (f *fleet) freesSpace(m *machine.Machine) {
	const write = "printf %0100000d 0 | etcdctl put large"
	f.foundsAlone(m, "ETCD_QUOTA_BACKEND_BYTES=16000000")
	m.Shell("while " + write + "; do :; done")
	f.typed(m, "etcdctl alarm list", "0", "NOSPACE")
	f.follow(m, "docs/space.md", "When a database reaches")
	f.typed(m, write, "0", "OK")
}

func (f *fleet) setsMark(m *machine.Machine) {
	f.foundsAlone(m)
	f.follow(m, "docs/disaster.md", "the mark yourself", withoutSecret...)
	f.typed(m, "etcdctl get "+joiner.RecoveredKey, "0", "by-hand")
}

func (f *fleet) switchesAuthOn(m *machine.Machine) {
	m.Write("/etc/elastic-etcd/password", "secret\n", 0o600)
	f.foundsAlone(m, "ELASTIC_ETCD_USER=root", "ELASTIC_ETCD_PASSWORD_FILE=/etc/elastic-etcd/password")
	for _, b := range []page.Block{
		page.After(f, "docs/tls-and-auth.md", "2. Make a user for each client"),
		page.After(f, "docs/tls-and-auth.md", "3. Switch auth on"),
	} {
		m.Run("sh", "-c", `yes secret | sh -ec "$0"`, b.Script())
	}
	f.typed(m, "etcdctl --user=patroni:secret put /service/a b", "0", "OK")
	f.typed(m, "etcdctl --user=patroni:secret put /other b", "1", "permission denied")
	f.typed(m, "elastic-etcd status", "3", "1 of 1 voter healthy")
}

func (f *fleet) preparesDowngrade(m *machine.Machine) {
	f.foundsAlone(m)
	version := "curl -s --noproxy '*' http://localhost:2379/version | grep "
	until(m, version+`'"etcdcluster":"3.6'`)
	f.follow(m, "docs/restart.md", "### Downgrade etcd", withoutSecret...)
	until(m, version+`'"etcdcluster":"3.5'`)
}
