package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/machine"
)

// TestSystemdAdoptGuards adopts a member that a script starts, with a binary and no package.
func TestSystemdAdoptGuards(t *testing.T) {
	f := newFleet(t, "/")
	m := f.Machine()
	m.Copy(f.elastic, "/opt/bin/elastic-etcd")
	m.Link("/opt/bin/elastic-etcd", "/usr/bin/elastic-etcd")
	m.Copy(f.etcd, "/opt/dcs/etcd")
	m.Write("/opt/dcs/run", "#!/usr/bin/perl\nexec '/opt/dcs/etcd';\n", 0o755) // elastic-etcd follows only a shell
	m.Write("/etc/systemd/system/dcs.service", "[Service]\nType=notify\nEnvironmentFile=/etc/dcs.env\nExecStart=/opt/dcs/run\n", 0o644)
	m.Write("/etc/dcs.env", strings.ReplaceAll(`ETCD_NAME=one
ETCD_DATA_DIR=/var/lib/dcs
ETCD_LISTEN_PEER_URLS=http://ADDRESS:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://ADDRESS:2380
ETCD_LISTEN_CLIENT_URLS=https://ADDRESS:2379
ETCD_ADVERTISE_CLIENT_URLS=https://ADDRESS:2379
ETCD_TRUSTED_CA_FILE=/etc/dcs/ca.pem
ETCD_CERT_FILE=/etc/dcs/server.pem
ETCD_KEY_FILE=/etc/dcs/server.key
ETCD_CLIENT_CERT_FILE=/etc/dcs/foreign.pem
ETCD_CLIENT_KEY_FILE=/etc/dcs/foreign.key
ETCD_ENABLE_GRPC_GATEWAY=false
`, "ADDRESS", m.Addr), 0o644)
	lab := cluster.New(t)
	lab.Secure()
	server, foreign := lab.Certs("server", m.Addr), lab.ForeignCerts("client")
	f.copyFiles(m, map[string]string{"ca.pem": server.CA, "server.pem": server.Cert, "server.key": server.Key, "foreign.pem": foreign.Cert, "foreign.key": foreign.Key})
	m.Boot()

	f.typed(m, "elastic-etcd adopt --yes", "75", "no unit of this host runs an etcd")
	m.Run("systemctl", "start", "dcs")
	f.typed(m, "elastic-etcd adopt --yes -data-dir=/var/lib/other", "78", `no etcd runs on "/var/lib/other"`)
	f.adoptTakesBack(m)

	m.Shell("sed -i /INITIAL_ADVERTISE/s/:2380/:2390/ /etc/dcs.env") // a running member ignores it
	f.typed(m, "elastic-etcd adopt --yes -dead-after=3s", "0", "the cluster knows this member at")
	written := m.Run("cat", configFile)
	for _, line := range []string{"UNIT=dcs.service", "CERT=/etc/dcs/server.pem", "DEAD_AFTER=3s", "ETCD_BINARY=/opt/dcs/etcd", "PEER_URLS=http://" + m.Addr + ":2380"} {
		f.wantIn(written, line+"\n")
	}
	f.typed(m, "elastic-etcd adopt --yes -dead-after=3s", "0", "Nothing was changed")
	f.typed(m, "systemctl restart dcs && journalctl --sync && journalctl -u dcs -t elastic-etcd", "0", "reason=resume")

	m.Shell(`eval "$(elastic-etcd adopt | tail -1)"`)
	f.wantUnadopted(m)
}

func (f *fleet) copyFiles(m *machine.Machine, files map[string]string) {
	f.Helper()
	for name, from := range files {
		content, err := os.ReadFile(from)
		if err != nil {
			f.Fatal(err)
		}
		m.Write("/etc/dcs/"+name, string(content), 0o600)
	}
}

// adoptTakesBack masks the generator, which only the check after the reload can notice.
func (f *fleet) adoptTakesBack(m *machine.Machine) {
	f.Helper()
	const mask = "/run/systemd/system-generators/elastic-etcd-generator"
	m.Shell("mkdir -p /run/systemd/system-generators && ln -s /dev/null " + mask)
	f.typed(m, "elastic-etcd adopt --yes", "78", "this host is as it was")
	m.Run("rm", mask)
	f.typed(m, "test -e /etc/elastic-etcd", "1", "")
	f.wantUnadopted(m)
}

func (f *fleet) wantUnadopted(m *machine.Machine) {
	f.Helper()
	if dropIns := showOf(m, "dcs.service", "DropInPaths"); dropIns != "" {
		f.Errorf("the unit still has %s", dropIns)
	}
	f.typed(m, "ls /etc/elastic-etcd /etc/systemd/system-generators 2>/dev/null | grep elastic-etcd[.-]", "1", "")
}
