package unit

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

func TestSystemdFileAddsToTheHookOfAnotherUnit(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook(withSecret))
	f.Shell(m, startAlone, "0")
	systemd.PutFile(m, systemd.ConfigFile, "ELASTIC_ETCD_SNAPSHOT_DIR=/srv/backups\n")
	m.Shell("systemctl daemon-reload")
	f.Shell(m, "elastic-etcd snapshot save", "0", "/srv/backups")

	m.RebootCleanly()
	m.Shell("systemctl start db")
	awaitTimers(m, "active active active")
	awaitSnapshots(m, "/srv/backups")
}

// TestSystemdHookLeavesItsScriptAndComesBack keeps the script in the unit all the time.
func TestSystemdHookLeavesItsScriptAndComesBack(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "Environment=\"FLAGS="+withSecret+"\"", "ExecStartPre=+/etc/prepare")
	m.Shell(`printf '#!/bin/sh\nelastic-etcd apply $FLAGS\n' | install /dev/stdin /etc/prepare`)
	f.Shell(m, startAlone, "0")
	awaitTimers(m, "active active active")

	m.Shell("sed -i s/^elastic/#elastic/ /etc/prepare && systemctl daemon-reload")
	f.Shell(m, "elastic-etcd check-config", "6")
	f.Shell(m, "elastic-etcd detach --yes && systemctl restart db", "0")

	m.Shell("sed -i s/^#elastic/elastic/ /etc/prepare && rm -r /etc/systemd/system/db.service.d && systemctl daemon-reload")
	f.Shell(m, "timeout 100 systemctl restart db", "0")
	awaitTimers(m, "active active active")
}

// TestSystemdOneshotWithARelativeKeyFile also checks the configuration before the oneshot has ever run.
func TestSystemdOneshotWithARelativeKeyFile(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "[Unit]", "Requires=join.service", "After=join.service")
	systemd.PutFile(m, "/etc/key.pub", "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p\n")
	systemd.PutFile(m, "/etc/systemd/system/join.service", "[Service]\nType=oneshot\nWorkingDirectory=/etc\n"+
		"ExecStart=/usr/bin/elastic-etcd apply --retry --unit=db --secret-file=db.secret --snapshot-recipient=key.pub "+
		"--new --dead-after=1s --hosts="+m.Addr+"\n")
	f.Shell(m, createSecret+" && systemctl daemon-reload && elastic-etcd check-config --unit=db", "0")

	f.Shell(m, "timeout 100 systemctl start db", "0")
	systemd.RetryScript(m, "ls /var/backups/etcd/frequent/*.age")
	systemd.RetryScript(m, "elastic-etcd config show | grep join.service")
}

// TestSystemdReinstalledHookFollowsAnUpgrade has a unit that names the package with which the cluster was bootstrapped.
func TestSystemdReinstalledHookFollowsAnUpgrade(t *testing.T) {
	const packages = "/usr/lib/elastic-etcd/etcd/"
	f := systemd.NewFleet(t, "/")
	upgraded := bootToDerive(f, "ExecStart=", "ExecStart="+packages+"3.7/etcd", hook(withSecret))
	f.AddEtcdPackages(upgraded, "3.7")
	f.Shell(upgraded, startAlone, "0")

	joins := hook("--secret-file=/etc/db.secret --cluster-size=2 --hosts=" + upgraded.Addr)
	m := bootToDerive(f, "ExecStart=", "ExecStart="+packages+"3.6/etcd", joins)
	f.AddEtcdPackages(m, "3.6", "3.7")
	m.Run("sh", "-c", `umask 077; printf %s "$0" >/etc/db.secret`, upgraded.Run("cat", "/etc/db.secret"))
	for _, verb := range []string{"start", "restart"} {
		f.Shell(m, "timeout 100 systemctl "+verb+" db && /proc/$(systemctl show -P MainPID db)/exe --version", "0", "etcd Version: 3.7")
	}
}

func TestSystemdSandboxesFollowAnEditedPath(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook(withSecret))
	f.Shell(m, startAlone, "0")

	m.Shell("mv /etc/db.secret /root")
	editUnit(m, "s,/etc/db.secret,/root/db.secret,; /^StateDirectory/a Environment=ELASTIC_ETCD_SNAPSHOT_DIR=/srv/backups")
	systemd.RetryScript(m, "systemctl reset-failed; systemctl start elastic-etcd-snapshot && ls /srv/backups/*.db")
	f.Shell(m, "systemctl show -P ProtectHome elastic-etcd-secret@any", "0", "no")
}
