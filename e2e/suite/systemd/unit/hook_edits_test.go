package unit

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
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

// TestSystemdReinstalledHookFollowsAnUpgrade has a unit that names the etcd with which the cluster was bootstrapped.
func TestSystemdReinstalledHookFollowsAnUpgrade(t *testing.T) {
	const packages = "/usr/lib/elastic-etcd/etcd/"
	slots.Parallel(t)
	for name, program := range map[string]string{"our package": packages + "3.6/etcd", "another etcd": "/usr/local/bin/etcd"} {
		t.Run(name, func(t *testing.T) {
			f := systemd.NewFleet(t, "/")
			upgraded := bootToDerive(f, "ExecStart=", "ExecStart="+packages+"3.7/etcd", hook(withSecret))
			f.AddEtcdPackages(upgraded, "3.7")
			f.Shell(upgraded, startAlone, "0")

			joins := hook("--secret-file=/etc/db.secret --cluster-size=2 --hosts=" + upgraded.Addr)
			m := bootToDerive(f, "ExecStart=", "ExecStart="+program, joins)
			f.AddEtcdPackages(m, "3.6", "3.7")
			m.Run("install", "-D", packages+"3.6/etcd", "/usr/local/bin/etcd")
			m.Run("sh", "-c", `umask 077; printf %s "$0" >/etc/db.secret`, upgraded.Run("cat", "/etc/db.secret"))
			for _, verb := range []string{"start", "restart"} {
				f.Shell(m, "timeout 100 systemctl "+verb+" db && /proc/$(systemctl show -P MainPID db)/exe --version", "0", "etcd Version: 3.7")
			}
		})
	}
}

func TestSystemdOneshotWithoutASecretPromotesItsLearner(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	flags := "--discovery " + f.NewToken(1) + " --cluster-size=2"
	awaitState(bootWithOwnUnit(f, hook(flags)), "active")

	m := f.Install()
	writeOwnUnit(m, "[Unit]", "Requires=join.service", "After=join.service")
	m.Write("/etc/systemd/system/join.service", "[Service]\nType=oneshot\nExecStart=/usr/bin/elastic-etcd apply --retry --unit=db "+flags+"\n", 0o644)
	m.Boot()
	f.Shell(m, "timeout 100 systemctl start db", "0")
	systemd.RetryScript(m, "elastic-etcd status 2>&1 | grep '2 of 2 voters'")
}

func TestSystemdMaskedUnitIsNamed(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f)
	m.Shell("mv /etc/systemd/system/db.service /usr/lib/systemd/system && systemctl mask db")
	f.Shell(m, "elastic-etcd plan --unit=db", "1", "systemctl unmask db.service")

	m.Shell("systemd-run elastic-etcd fleetlock --unit=db")
	systemd.RetryScript(m, `curl -f -H 'fleet-lock-protocol: true' -d '{"client_params":{"id":"a","group":"b"}}' 127.0.0.1:8088/v1/pre-reboot`)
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

func TestSystemdSandboxesIgnoreAnOverriddenPath(t *testing.T) {
	for name, lines := range map[string][]string{
		"flag":     {hook(withSecret + " --metrics-dir=/srv/a --metrics-dir=/srv/b")},
		"variable": {"Environment=DIR=/srv/b", hook(withSecret + " --metrics-dir=/srv/a --metrics-dir=${DIR}")},
		"file":     {"Environment=ELASTIC_ETCD_METRICS_DIR=/srv/a", "EnvironmentFile=/etc/db.env", hook(withSecret)},
	} {
		t.Run(name, func(t *testing.T) {
			f := systemd.NewFleet(t, "/")
			m := bootToDerive(f, lines...)
			systemd.PutFile(m, "/etc/db.env", "ELASTIC_ETCD_METRICS_DIR=/srv/b\n")
			f.Shell(m, startAlone, "0")

			f.Shell(m, "systemctl show -P ReadWritePaths elastic-etcd-metrics", "0", "/srv/b")
			systemd.RetryScript(m, "systemctl reset-failed; systemctl start elastic-etcd-metrics")
			f.Shell(m, "ls /srv/b/elastic-etcd-status.prom && test ! -e /srv/a", "0")
		})
	}
}

func TestSystemdSnapshotsFollowAnEnvironmentFile(t *testing.T) {
	const saveIn = "systemctl reset-failed; systemctl start elastic-etcd-snapshot && ls "
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "EnvironmentFile=/etc/db.env", hook(withSecret))
	systemd.PutFile(m, "/etc/db.env", "ELASTIC_ETCD_SNAPSHOT_DIR=\n") // empty means the default
	f.Shell(m, startAlone, "0")
	systemd.RetryScript(m, saveIn+"/var/backups/etcd/*.db")

	m.Shell("echo ELASTIC_ETCD_SNAPSHOT_DIR=/srv/backups >/etc/db.env && systemctl daemon-reload")
	systemd.RetryScript(m, saveIn+"/srv/backups/*.db")
}

// TestSystemdTimersSeeDataBelowHome has etcd's default data directory, after a cd through a link.
func TestSystemdTimersSeeDataBelowHome(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook(withSecret), "ExecStart=", "ExecStart=/bin/sh -c 'cd /data && exec /usr/bin/etcd'")
	m.Shell("mkdir -p /home/db && ln -s /home/db /data")
	editUnit(m, "/ETCD_DATA_DIR/d")
	f.Shell(m, startAlone+" && ls -d /home/db/*.etcd/member", "0")
	awaitSnapshots(m, "/var/backups/etcd")

	systemd.PutFile(m, "/etc/systemd/system/elastic-etcd-.service.d/zz.conf", "[Service]\nProtectHome=yes\n")
	m.Shell("systemctl daemon-reload")
	for _, service := range []string{"maintain", "frequent"} {
		systemd.RetryScript(m, "! systemctl start elastic-etcd-"+service)
	}
	f.Shell(m, "elastic-etcd status", "3", "hides the member's data", "ProtectHome=read-only")
	f.Shell(m, "elastic-etcd doctor", "4", "hides the member's data")
}

func TestSystemdRestartRefusesALineThatApplyRejects(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook(withSecret))
	f.Shell(m, startAlone+" && cp /etc/systemd/system/db.service /root", "0")

	for _, addition := range []string{"--daily-snapshot=false", "--standby=yes", "--standby true", "--metrics-dir", "# comment"} {
		m.Shell("cp /root/db.service /etc/systemd/system")
		editUnit(m, "/^ExecStartPre/s/$/ "+addition+"/")
		f.Shell(m, "elastic-etcd restart --yes", "78", "would reject")
	}
	f.Shell(m, "systemctl is-active db", "0")
}

// TestSystemdEmptySwitchIsNotGiven lets systemd and a shell expand variables that are not set.
func TestSystemdEmptySwitchIsNotGiven(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook(withSecret))
	f.Shell(m, startAlone, "0")

	editUnit(m, "/^ExecStartPre/s/$/ --group=${UNSET} --standby=${UNSET}/")
	f.Shell(m, "elastic-etcd check-config && elastic-etcd restart --yes && systemctl is-active db", "0")

	f.Shell(m, "elastic-etcd snapshot save && systemctl stop db", "0")
	f.Shell(m, "elastic-etcd restore --yes=$UNSET /var/backups/etcd", "78", "--yes")
	f.Shell(m, "timeout 100 systemctl start db", "0")
}

// TestSystemdDefaultDataDirIsInTheUnitsDirectory runs the hook and the commands in other directories.
func TestSystemdDefaultDataDirIsInTheUnitsDirectory(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "WorkingDirectory=-/var/lib/db", "[Unit]", "Requires=join.service", "After=join.service")
	editUnit(m, "/ETCD_DATA_DIR/d")
	putOneshot(m, "--retry --new --hosts="+m.Addr)
	f.Shell(m, startAlone+" && timeout 100 systemctl restart db && elastic-etcd snapshot save", "0")

	f.Shell(m, "cd /root && systemctl stop db && elastic-etcd restore --yes /var/backups/etcd", "0")
	f.Shell(m, "test ! -e /root/*.etcd && test ! -e /*.etcd", "0")
	f.Shell(m, "timeout 100 systemctl start db", "0")
}

func TestSystemdOneshotThatIsOnlyWanted(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "[Unit]", "Wants=join.service")
	putOneshot(m, "--timeout=3s --bootstrap-when-empty --hosts="+m.Addr+","+f.Discovery.Addr)
	f.Shell(m, createSecret+" && elastic-etcd check-config --unit=db", "78", "add After=join.service", "write Requires=join.service")

	editUnit(m, "$aAfter=join.service")
	f.Shell(m, "timeout 100 systemctl start db", "1")
	f.Shell(m, "systemctl show -P ExecMainPID db | grep -x 0", "0")
}

func putOneshot(m *machine.Machine, flags string) {
	systemd.PutFile(m, "/etc/systemd/system/join.service", "[Service]\nType=oneshot\n"+
		"ExecStart=/usr/bin/elastic-etcd apply --unit=db --secret-file=/etc/db.secret --dead-after=1s "+flags+"\n")
	m.Shell("systemctl daemon-reload")
}

func TestSystemdRestartIfTheTimersHaveChanged(t *testing.T) {
	const restart = "elastic-etcd restart --if-changed --yes"
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook("--daily-snapshot=no "+withSecret))
	f.Shell(m, startAlone+" && "+restart, "0", "Nothing to do")

	editUnit(m, "s/--daily-snapshot=no//")
	f.Shell(m, restart, "0", "timers")
	awaitTimers(m, "active active active")
	f.Shell(m, restart, "0", "Nothing to do")
}

func TestSystemdStatusNamesARefusedFirstStart(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook("--secret-file=/etc/db.secret --bootstrap-when-empty --group --hosts=127.0.0.1"))
	editUnit(m, "s/127.0.0.1/"+m.Addr+"/")
	f.Shell(m, startAlone, "1")
	f.Shell(m, "elastic-etcd status --unit=db", "75", "was refused")
	f.Shell(m, "elastic-etcd plan --unit=db", "2", "needs fixed hosts")
}
