package e2e

import (
	"errors"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/machine"
)

// TestSystemdDebianPackage installs the etcd-server of Debian on three hosts, in each
// order that docs/systemd.md knows. They end in one cluster.
func TestSystemdDebianPackage(t *testing.T) {
	f := newFleet(t, machine.Root(t, "trixie"))
	token := f.token(3)
	before, after, masked := f.withoutEtcd(), f.withoutEtcd(), f.withoutEtcd()

	// elastic-etcd first.
	f.configure(before, token)
	before.Shell(installEtcd)

	// etcd first. The package starts a cluster of one.
	after.Shell(installEtcd)
	waitActive(after)
	f.configure(after, token)
	f.typed(after, "elastic-etcd plan", "78", "data-packaged")
	f.typed(after, "systemctl restart etcd.service", "1", "")
	f.says(after, "data-packaged")
	after.Shell("mv /var/lib/etcd/default /var/lib/etcd/default.package")
	after.Run("systemctl", "restart", "--no-block", "etcd.service")

	// etcd first, but masked.
	masked.Shell("systemctl mask etcd.service; " + installEtcd)
	f.configure(masked, token)
	masked.Run("systemctl", "unmask", "etcd.service")
	masked.Run("systemctl", "start", "--no-block", "etcd.service")

	for _, m := range []*machine.Machine{before, after, masked} {
		waitActive(m)
	}
	f.wantMembers(after, before, after, masked)
}

// TestSystemdFirstHost types the commands that take a Debian host to a running etcd. They
// work whether etcd is installed before or after the configuration is written.
func TestSystemdFirstHost(t *testing.T) {
	f := newFleet(t, machine.Root(t, "trixie"))
	install := func(m *machine.Machine) {
		f.follow(m, "docs/systemd.md", "### etcd from Debian", "apt install etcd-server etcd-client", installEtcd)
	}
	configure := func(m *machine.Machine) { f.configure(m, f.token(1)) }
	for _, steps := range [][]func(*machine.Machine){{install, configure}, {configure, install}} {
		m := f.withoutEtcd()
		for _, step := range steps {
			step(m)
		}
		f.follow(m, "docs/systemd.md", "3. Check it, and start etcd")
		f.wantMembers(m, m)
	}
}

const installEtcd = "DEBIAN_FRONTEND=noninteractive dpkg --install /var/cache/packages/*.deb"

// withoutEtcd boots a machine that has elastic-etcd as a file only.
func (f *fleet) withoutEtcd() *machine.Machine {
	f.Helper()
	m := f.Machine()
	m.Copy(f.elastic, "/root/elastic-etcd")
	m.Boot()
	if _, err := m.Try("sh", "-c", "command -v etcd"); err == nil {
		f.Fatal(errors.New("etcd is installed"))
	}
	return m
}

// configure installs elastic-etcd and writes its file, as docs/systemd.md says.
func (f *fleet) configure(m *machine.Machine, token string) {
	f.Helper()
	m.Shell("cp /root/elastic-etcd /usr/bin && mkdir -p /usr/lib/systemd/system-generators && ln -s /usr/bin/elastic-etcd /usr/lib/systemd/system-generators/elastic-etcd-generator")
	put(m, configFile, "ELASTIC_ETCD_DISCOVERY="+token+`
ELASTIC_ETCD_INITIAL_ADVERTISE_PEER_URLS=http://`+m.Addr+`:2380
ELASTIC_ETCD_DEAD_AFTER=3s
ELASTIC_ETCD_TIMEOUT=20s
ETCD_LISTEN_PEER_URLS=http://`+m.Addr+`:2380
ETCD_LISTEN_CLIENT_URLS=http://`+m.Addr+`:2379
ETCD_ADVERTISE_CLIENT_URLS=http://`+m.Addr+`:2379
`)
	m.Run("systemctl", "daemon-reload")
}
