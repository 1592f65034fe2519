package unit

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdLateDisk keeps the data of a cluster of one on a separate disk. At one boot the mount unit fails. At the
// next there is no mount unit, and only a script mounts the disk. Both times etcd must start by itself once the disk is
// mounted.
func TestSystemdLateDisk(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := f.NewHost(f.NewToken(1))
	const mountUnit = "/etc/systemd/system/var-lib-etcd.mount"
	m.Write("/srv/disk/.keep", "", 0o644)
	m.Write("/etc/attached", "", 0o644)
	m.Write("/etc/systemd/system/device.service", "[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\nExecStart=/usr/bin/test -e /etc/attached\n", 0o644)
	m.Write(mountUnit, "[Unit]\nRequires=device.service\nAfter=device.service\n[Mount]\nWhat=/srv/disk\nWhere=/var/lib/etcd\nOptions=bind,nofail\n", 0o644)
	m.Write("/etc/systemd/system/etcd.service.d/sandbox.conf", "[Service]\nProtectSystem=strict\nReadWritePaths=/var/lib/etcd\n", 0o644)
	m.Boot()
	systemd.WaitActive(m)
	resumed := func() {
		t.Helper()
		systemd.WaitActive(m)
		m.Shell("journalctl -b -q --no-pager -u etcd.service | grep -q resume- && test /var/lib/etcd -ef /srv/disk")
	}

	m.Run("rm", "/etc/attached")
	m.Reboot()
	namesMissingDisk(t, m)
	m.Run("touch", "/etc/attached")
	resumed()

	// The disk is mounted before the unit that waits for it has run.
	systemd.PutFile(m, "/run/systemd/system/elastic-etcd-disk-etcd.service.d/late.conf", "[Service]\nExecStartPre=/bin/sh -c 'until mountpoint -q /var/lib/etcd; do sleep 0.1; done'\n")
	const cancelStart = "systemctl stop etcd.service var-lib-etcd.mount; rm /etc/attached; ! systemctl start etcd.service; touch /etc/attached; "
	m.Shell("systemctl daemon-reload; " + cancelStart + "systemctl start var-lib-etcd.mount")
	resumed()

	// The operator stops etcd while it waits for the disk.
	m.Shell(cancelStart + "systemctl stop etcd.service; systemctl start var-lib-etcd.mount")
	systemd.RetryScript(m, "! systemctl list-units --state=active,activating,deactivating | grep elastic-etcd-disk")
	f.Shell(m, "systemctl show -p ActiveState,Job etcd.service", "0", "ActiveState=inactive\n", "Job=\n")

	m.Run("rm", mountUnit)
	m.Reboot()
	f.WaitStatusText(m, "which is not mounted")
	namesMissingDisk(t, m)
	m.Run("mount", "--bind", "/srv/disk", "/var/lib/etcd")
	resumed()

	// If the disk is gone for good, the printed command stops the wait for it. The usual rules then apply to this host,
	// which has bootstrapped a cluster before.
	m.Shell("systemctl stop etcd.service && umount /var/lib/etcd")
	plan, _ := m.Try("elastic-etcd", "plan")
	m.Shell(regexp.MustCompile(`rm /\S+`).FindString(plan))
	m.WaitFor("the plan to go on without the disk", "etcd.service", func() error {
		if plan, _ := m.Try("elastic-etcd", "plan"); strings.Contains(plan, "disk-not-mounted") {
			return errors.New(plan)
		}
		return nil
	})
}

func namesMissingDisk(t *testing.T, m *machine.Machine) {
	t.Helper()
	for _, command := range []string{"plan", "status", "doctor"} {
		out := m.Shell("! elastic-etcd " + command + " 2>&1")
		if !strings.Contains(out, "is on the disk at /var/lib/etcd, which is not mounted") || strings.Contains(out, "other hosts") {
			t.Errorf("%s:\n%s", command, out)
		}
	}
}

// TestSystemdHookStartsAfterALateDisk has a unit whose StateDirectory= makes systemd cancel the start before the hook.
func TestSystemdHookStartsAfterALateDisk(t *testing.T) {
	const link = "/etc/systemd/system-generators/elastic-etcd-hook-generator"
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook(withSecret), "[Install]", "WantedBy=multi-user.target")
	f.Shell(m, startAlone+" && systemctl enable db && systemctl stop db && test ! -e "+link, "0")

	systemd.PutFile(m, "/etc/systemd/system/device.service",
		"[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\nExecStart=/usr/bin/test -e /etc/attached\n")
	systemd.PutFile(m, "/etc/systemd/system/var-lib-db.mount", "[Unit]\nRequires=device.service\nAfter=device.service\n"+
		"[Mount]\nWhat=/srv/disk\nWhere=/var/lib/db\nOptions=bind,nofail\n")
	m.Shell("mv /var/lib/db /srv/disk && touch /etc/attached && systemctl daemon-reload && systemctl start db")

	m.Shell("rm /etc/attached && sync")
	m.Reboot()
	systemd.RetryScript(m, "journalctl -q -u elastic-etcd-disk-db | grep 'not mounted'")
	m.Run("touch", "/etc/attached")
	awaitState(m, "active")
	awaitTimers(m, "active active active")

	editUnit(m, "/ExecStartPre/d")
	f.Shell(m, "elastic-etcd detach --yes && test ! -L "+link, "0")
}
