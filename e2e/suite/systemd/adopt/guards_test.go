package adopt

import (
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdAdoptGuards adopts a member that a script starts, with a binary and no package.
func TestSystemdAdoptGuards(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := f.Machine()
	m.Copy(f.Elastic, "/opt/bin/elastic-etcd")
	m.Link("/opt/bin/elastic-etcd", "/usr/bin/elastic-etcd")
	m.Copy(f.Etcd, "/opt/dcs/etcd")
	m.Write("/opt/dcs/run", "#!/usr/bin/perl\nexec '/opt/dcs/etcd';\n", 0o755) // elastic-etcd can read only shell scripts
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
	copyFiles(f, m, map[string]string{"ca.pem": server.CA, "server.pem": server.Cert, "server.key": server.Key, "foreign.pem": foreign.Cert, "foreign.key": foreign.Key})
	m.Boot()

	f.WantCommand(m, "elastic-etcd adopt --yes", "75", "no unit of this host runs an etcd")
	m.Run("systemctl", "start", "dcs")
	f.WantCommand(m, "elastic-etcd adopt --yes -data-dir=/var/lib/other", "78", `no etcd runs on "/var/lib/other"`)
	adoptTakesBack(f, m)

	m.Shell("sed -i /INITIAL_ADVERTISE/s/:2380/:2390/ /etc/dcs.env") // a running member ignores it
	f.WantCommand(m, "elastic-etcd adopt --yes -dead-after=3s", "0", "the cluster lists this member at")
	written := m.Run("cat", systemd.ConfigFile)
	for _, line := range []string{"UNIT=dcs.service", "DEAD_AFTER=3s", "ETCD_BINARY=/opt/dcs/etcd", "PEER_URLS=http://" + m.Addr + ":2380"} {
		f.WantContains(written, line+"\n")
	}

	f.WantCommand(m, "elastic-etcd adopt --yes -dead-after=3s", "0", "Nothing was changed")
	f.WantCommand(m, "systemctl restart dcs && journalctl --sync && journalctl -u dcs -t elastic-etcd", "0", "reason=resume")
	moveFilesOfEtcd(f, m)

	m.Shell(`eval "$(elastic-etcd adopt | tail -1)"`)
	f.WantCommand(m, "test -e "+systemd.ConfigFile+" || test -L /etc/systemd/system-generators/elastic-etcd-generator", "1", "")
	f.WantCommand(m, "rm /opt/bin/elastic-etcd && systemctl daemon-reload && systemctl restart dcs && systemctl is-active dcs", "0", "active")
}

// moveFilesOfEtcd gives the certificates and the binary new paths, as a playbook does that knows nothing of elastic-etcd.
func moveFilesOfEtcd(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	const restart = "systemctl restart dcs && systemctl is-active dcs && elastic-etcd status" // exits with 3 without fault tolerance

	m.Shell("mv /etc/dcs /etc/renewed && sed -i s,/etc/dcs/,/etc/renewed/, /etc/dcs.env")
	f.WantCommand(m, restart, "3", "1 of 1 voter healthy")

	m.Shell("mkdir /opt/next && mv /opt/dcs/etcd /opt/next && sed -i s,/opt/dcs/,/opt/next/, /opt/dcs/run")
	f.WantCommand(m, restart, "3", "1 of 1 voter healthy")
	f.WantCommand(m, "elastic-etcd check-config", "78", "set ELASTIC_ETCD_ETCD_BINARY") // a rejoin would need the version
	m.Shell("sed -i s,/opt/dcs/,/opt/next/, " + systemd.ConfigFile + " && systemctl daemon-reload")
}

func copyFiles(f *systemd.Fleet, m *machine.Machine, files map[string]string) {
	f.Helper()
	for name, from := range files {
		content, err := os.ReadFile(from)
		if err != nil {
			f.Fatal(err)
		}
		m.Write("/etc/dcs/"+name, string(content), 0o600)
	}
}

// adoptTakesBack masks the generator. adopt can notice that only after it has reloaded systemd, and must then undo its
// changes.
func adoptTakesBack(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	const mask = "/run/systemd/system-generators/elastic-etcd-generator"
	m.Shell("mkdir -p /run/systemd/system-generators && ln -s /dev/null " + mask)
	f.WantCommand(m, "elastic-etcd adopt --yes", "78", "this host was left unchanged")
	m.Run("rm", mask)
	f.WantCommand(m, "test -e /etc/elastic-etcd", "1", "")
	wantUnadopted(f, m)
}

func wantUnadopted(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	if dropIns := systemd.UnitProperty(m, "dcs.service", "DropInPaths"); dropIns != "" {
		f.Errorf("the unit still has %s", dropIns)
	}
	f.WantCommand(m, "ls /etc/elastic-etcd /etc/systemd/system-generators 2>/dev/null | grep elastic-etcd[.-]", "1", "")
}
