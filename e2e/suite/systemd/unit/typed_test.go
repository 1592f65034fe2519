package unit

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// packagedSettings belongs to etcd's user, as with PGDG's package.
const packagedSettings = "/etc/etcd/etcd.conf"

// TestSystemdTypedSettings makes typical editing mistakes in etcd's own settings. No mistake may cost the host its
// member, or keep etcd down as long as the host can find its data.
func TestSystemdTypedSettings(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(3)
	hosts := []*machine.Machine{packagedHost(f, token), packagedHost(f, token), packagedHost(f, token)}
	for _, m := range hosts {
		systemd.WaitActive(m)
	}

	m := hosts[0]
	identity := func() string {
		return m.Shell("elastic-etcd status | grep -w " + m.Name + " | grep -oE '[0-9a-f]{12,16}' | head -1")
	}

	before := identity()
	m.Shell("set -e; elastic-etcd snapshot save; elastic-etcd hold; elastic-etcd hold --release")

	restartWith(f, m, `ETCD_DATA_DIR=/var/lib/etcd/a # on the SSD`)
	isRefused(f, m, "data-elsewhere")
	if out := m.Shell("elastic-etcd check-config || echo exit $?"); !strings.Contains(out, packagedSettings+":1\nerror: ETCD_DATA_DIR has a comment") || !strings.Contains(out, "exit 78") {
		f.Errorf("check-config: %s", out)
	}

	m.Shell("mv /var/lib/etcd/a /var/lib/etcd/b")
	restartWith(f, m, "ETCD_DATA_DIR=/var/lib/etcd/b\nexport ETCD_LOG_LEVEL=warn")
	systemd.WaitActive(m)
	if after := identity(); after != before || strings.TrimSpace(before) == "" {
		f.Fatalf("the member is %q, and was %q", after, before)
	}

	m.Shell("systemctl stop etcd; rm -r /var/lib/etcd/b")
	restartWith(f, m, "ETCD_DATA_DIR=/var/lib/etcd/b\nETCD_NAME=$HOSTNAME")
	isRefused(f, m, packagedSettings+":2: ETCD_NAME has a variable")

	// plan must be refused like the start, even if the only problem is the command that starts etcd.
	const wrapper = "/etc/systemd/system/etcd.service.d/wrapper.conf"
	m.Shell(`mkdir -p /etc/systemd/system/etcd.service.d; printf '[Service]\nExecStart=\nExecStart=/usr/bin/sudo -u etcd /usr/bin/etcd\n' >` + wrapper + "; systemctl daemon-reload")
	restartWith(f, m, "ETCD_DATA_DIR=/var/lib/etcd/b")
	isRefused(f, m, "drops variables")
	f.WantCommand(m, "elastic-etcd plan", "78", "drops variables")
	m.Shell("rm " + wrapper + "; systemctl daemon-reload")

	restartWith(f, m, "ETCD_DATA_DIR=/var/lib/etcd/c")
	isRefused(f, m, "to continue without that data, run: rm /var/lib/elastic-etcd/history/starts/etcd.service.json")
	m.Shell("rm /var/lib/elastic-etcd/history/starts/etcd.service.json; systemctl start --no-block etcd")
	systemd.WaitActive(m)
	f.WantMembers(hosts[1], hosts...)
}

// packagedHost boots a host whose unit may start only twice.
func packagedHost(f *systemd.Fleet, token string) *machine.Machine {
	m := f.NewHost(token)
	m.Write(packagedSettings, "ETCD_DATA_DIR=/var/lib/etcd/a\n", 0o644)
	m.Write("/etc/systemd/system/etcd.service", systemd.EtcdUnit+"[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=2\n[Service]\nEnvironmentFile="+packagedSettings+"\n", 0o644)
	m.Write("/etc/tmpfiles.d/etcd.conf", "Z /etc/etcd - nobody\n", 0o644)
	m.Boot()
	return m
}

func restartWith(f *systemd.Fleet, m *machine.Machine, lines string) {
	m.Shell("systemctl stop etcd")
	systemd.PutFile(m, packagedSettings, lines+"\n")
	m.Shell("chown -R nobody /etc/etcd; systemctl start --no-block etcd")
}

func isRefused(f *systemd.Fleet, m *machine.Machine, says string) {
	f.Helper()
	f.WaitStatusText(m, says)
	m.WaitFor("etcd to be refused", "etcd.service", func() error { return refused(m) })
}
