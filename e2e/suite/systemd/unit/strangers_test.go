package unit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const (
	// strangersFile is an EnvironmentFile= of etcd's unit.
	strangersFile = "/var/lib/vars/etcd.env"
	// stolen is a file that only root can create.
	stolen = "/root/stolen"
)

// TestSystemdStrangersFile lets the user of the unit write a file with variables for
// the unit. This must not give that user root access.
func TestSystemdStrangersFile(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := f.NewHost(f.NewToken(1))
		m.Write("/etc/systemd/system/etcd.service.d/50-vars.conf", "[Service]\nEnvironmentFile=-"+strangersFile+"\n", 0o644)
		m.Write(strangersFile, "ELASTIC_ETCD_DISCOVERY_COMMAND=/usr/bin/touch "+stolen+"\n", 0o644)
		m.Boot()
		systemd.WaitActive(m)
		m.Run("test", "-e", stolen) // a file of root is trusted
		m.Run("chown", "-R", "nobody", "/var/lib/vars")
		for _, attack := range []struct{ line, says string }{
			{"ELASTIC_ETCD_DISCOVERY_COMMAND=/usr/bin/touch " + stolen, "ELASTIC_ETCD_DISCOVERY_COMMAND refused"},
			{"ELASTIC_ETCD_ETCD_BINARY=/var/lib/vars/evil", "ELASTIC_ETCD_ETCD_BINARY refused"},
			{"ELASTIC_ETCD_LOG_DIR=/root", "ELASTIC_ETCD_LOG_DIR refused"},
			{"ELASTIC_ETCD_RUNTIME_DIR=/root", "ELASTIC_ETCD_RUNTIME_DIR refused"},
			{"ELASTIC_ETCD_PASSWORD_FILE=/etc/machine-id\nELASTIC_ETCD_USER=root", "ELASTIC_ETCD_PASSWORD_FILE, ELASTIC_ETCD_USER refused"},
			{"ETCD_DATA_DIR=/root/data", "--data-dir refused"},
			{"DAEMON_ARGS=--wal-dir=/root/wal", "--wal-dir refused"},
		} {
			refusesStranger(f, m, attack.line, attack.says)
		}

		strangersPathIsNotTaken(f, m)
		m.Run("chown", "-R", "root", "/var/lib/vars")
		f.StartEtcd(m)
	})
}

// strangerSays starts etcd with a file that its user wrote.
func strangerSays(f *systemd.Fleet, m *machine.Machine, lines string) {
	f.Helper()
	m.Shell("systemctl stop etcd.service; systemctl reset-failed etcd.service || true; rm -f " + stolen)
	systemd.PutFile(m, strangersFile, lines+"\n")
	m.Shell(`printf '#!/bin/sh\ntouch ` + stolen + `\necho etcd Version: 3.6.18\n' >/var/lib/vars/evil; chmod 755 /var/lib/vars/evil; chown -R nobody /var/lib/vars`)
	_, _ = m.Try("systemctl", "start", "etcd.service")
}

func refusesStranger(f *systemd.Fleet, m *machine.Machine, lines, says string) {
	f.Helper()
	strangerSays(f, m, lines)
	m.WaitFor("etcd to be refused for "+lines, "etcd.service", func() error { return refused(m) })
	said := m.Shell("journalctl --sync; journalctl --no-pager -o cat -u etcd.service")
	if !strings.Contains(said, says) || !strings.Contains(said, "/var/lib/vars belongs to user") {
		f.Fatalf("the log does not contain %q: %s", says, said)
	}
	nothingIsStolen(f, m)
}

func nothingIsStolen(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	if out := m.Shell("ls -d /root/stolen /root/data /root/wal /root/elastic-etcd.log 2>/dev/null || true"); out != "" {
		f.Fatalf("root wrote %s", out)
	}
}

// strangersPathIsNotTaken checks that etcd starts if the file has no variables of
// elastic-etcd, and that root ignores other variables in it. One is a D-Bus address
// that could falsify what the unit runs.
func strangersPathIsNotTaken(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	strangerSays(f, m, "PATH=/var/lib/vars\nDBUS_SYSTEM_BUS_ADDRESS=unix:path=/var/lib/vars/bus\nLD_PRELOAD=/var/lib/vars/evil.so")
	systemd.WaitActive(m)
	nothingIsStolen(f, m)
	if out, _ := m.Try("sh", "-c", "journalctl --no-pager -o cat -u etcd.service | grep -c /var/lib/vars/bus"); strings.TrimSpace(out) != "0" {
		f.Fatalf("root used the bus address of another user: %s", fmt.Sprint(out))
	}
}
