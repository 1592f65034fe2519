package e2e

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/machine"
)

// packagedSettings belongs to etcd's user, as with PGDG's package.
const packagedSettings = "/etc/etcd/etcd.conf"

// TestSystemdTypedSettings edits etcd's own settings as people do. No mistake costs the host its
// member, or keeps it down while it finds its data.
func TestSystemdTypedSettings(t *testing.T) {
	f := newFleet(t, "/")
	token := f.token(3)
	hosts := []*machine.Machine{f.packagedHost(token), f.packagedHost(token), f.packagedHost(token)}
	for _, m := range hosts {
		waitActive(m)
	}
	m := hosts[0]
	identity := func() string {
		return m.Shell("elastic-etcd status | grep -w " + m.Name + " | grep -oE '[0-9a-f]{12,16}' | head -1")
	}
	before := identity()
	m.Shell("set -e; elastic-etcd snapshot save; elastic-etcd hold; elastic-etcd hold --release")

	f.restartWith(m, `ETCD_DATA_DIR=/var/lib/etcd/a # on the SSD`)
	f.isRefused(m, "data-elsewhere")
	if out := m.Shell("elastic-etcd check-config || echo exit $?"); !strings.Contains(out, packagedSettings+":1: ETCD_DATA_DIR has a comment") || !strings.Contains(out, "exit 78") {
		f.Errorf("check-config: %s", out)
	}

	m.Shell("mv /var/lib/etcd/a /var/lib/etcd/b")
	f.restartWith(m, "ETCD_DATA_DIR=/var/lib/etcd/b\nexport ETCD_LOG_LEVEL=warn")
	waitActive(m)
	if after := identity(); after != before || strings.TrimSpace(before) == "" {
		f.Fatalf("the member is %q, and was %q", after, before)
	}

	m.Shell("systemctl stop etcd; rm -r /var/lib/etcd/b")
	f.restartWith(m, "ETCD_DATA_DIR=/var/lib/etcd/b\nETCD_NAME=$HOSTNAME")
	f.isRefused(m, packagedSettings+":2: ETCD_NAME has a variable")

	// plan ends as the start does, also where only the way to etcd is wrong.
	const wrapper = "/etc/systemd/system/etcd.service.d/wrapper.conf"
	m.Shell(`mkdir -p /etc/systemd/system/etcd.service.d; printf '[Service]\nExecStart=\nExecStart=/usr/bin/sudo -u etcd /usr/bin/etcd\n' >` + wrapper + "; systemctl daemon-reload")
	f.restartWith(m, "ETCD_DATA_DIR=/var/lib/etcd/b")
	f.isRefused(m, "drops variables")
	f.typed(m, "elastic-etcd plan", "78", "drops variables")
	m.Shell("rm " + wrapper + "; systemctl daemon-reload")

	f.restartWith(m, "ETCD_DATA_DIR=/var/lib/etcd/c")
	f.isRefused(m, "to go on without that data, run: rm /var/lib/elastic-etcd/history/starts/etcd.service.json")
	m.Shell("rm /var/lib/elastic-etcd/history/starts/etcd.service.json; systemctl start --no-block etcd")
	waitActive(m)
	f.wantMembers(hosts[1], hosts...)
}

// packagedHost boots a host whose unit may start only twice.
func (f *fleet) packagedHost(token string) *machine.Machine {
	m := f.host(token)
	m.Write(packagedSettings, "ETCD_DATA_DIR=/var/lib/etcd/a\n", 0o644)
	m.Write("/etc/systemd/system/etcd.service", etcdUnit+"[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=2\n[Service]\nEnvironmentFile="+packagedSettings+"\n", 0o644)
	m.Write("/etc/tmpfiles.d/etcd.conf", "Z /etc/etcd - nobody\n", 0o644)
	m.Boot()
	return m
}

func (f *fleet) restartWith(m *machine.Machine, lines string) {
	m.Shell("systemctl stop etcd")
	put(m, packagedSettings, lines+"\n")
	m.Shell("chown -R nobody /etc/etcd; systemctl start --no-block etcd")
}

func (f *fleet) isRefused(m *machine.Machine, says string) {
	f.Helper()
	f.says(m, says)
	m.WaitFor("etcd to be refused", "etcd.service", func() error { return refused(m) })
}
