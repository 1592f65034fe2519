package unit

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const (
	withSecret = "--secret-file=/etc/db.secret ALONE"
	startAlone = createSecret + " && timeout 100 systemctl start db"
	timerState = "systemctl is-active elastic-etcd-maintain.timer elastic-etcd-snapshot.timer elastic-etcd-frequent.timer | xargs"
)

// installBinaries returns a machine with etcd and elastic-etcd, and with neither the generator nor a unit. Its timer of
// maintain elapses more often than usual.
func installBinaries(f *systemd.Fleet) *machine.Machine {
	m := f.Machine()
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd")
	m.Copy(f.Etcd, "/usr/bin/etcd")
	m.Write("/etc/systemd/system/elastic-etcd-maintain.timer.d/often.conf", "[Timer]\nOnUnitInactiveSec=5s\nRandomizedDelaySec=0\n", 0o644)
	return m
}

// awaitSnapshots waits for a daily snapshot and a frequent one.
func awaitSnapshots(m *machine.Machine, dir string) {
	systemd.RetryScript(m, "ls "+dir+"/*.db* "+dir+"/*/*.db*")
}

func makeRenewalDue(m *machine.Machine) {
	m.Shell("cp /var/lib/elastic-etcd/tls*/member.pem /root && echo renamed$$ >/proc/sys/kernel/hostname || hostname renamed$$")
}

func awaitRenewal(m *machine.Machine) {
	systemd.RetryScript(m, "! cmp /var/lib/elastic-etcd/tls*/member.pem /root/member.pem")
}

func awaitTimers(m *machine.Machine, states string) {
	systemd.RetryScript(m, `now=$(`+timerState+`); echo $now; test "$now" = '`+states+`'`)
}

func editUnit(m *machine.Machine, script string) {
	m.Shell("sed -i '" + script + "' /etc/systemd/system/db.service && systemctl daemon-reload")
}

// TestSystemdHookOwnsItsTimers switches the timers off in each way, and reboots in between.
func TestSystemdHookOwnsItsTimers(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := bootToDerive(f, hook(withSecret))
		f.Shell(m, startAlone, "0")
		awaitSnapshots(m, "/var/backups/etcd")

		m.Shell("systemctl mask --now elastic-etcd-snapshot.timer && systemctl enable elastic-etcd-fleetlock && sync --file-system /etc")
		m.Reboot()
		m.Shell("systemctl start db")
		awaitTimers(m, "active inactive active")
		systemd.RetryScript(m, "systemctl is-active elastic-etcd-fleetlock")

		m.Shell("systemctl unmask elastic-etcd-snapshot.timer && systemctl restart db")
		awaitTimers(m, "active active active")

		editUnit(m, "s/--new/--daily-snapshot=no/")
		m.Shell("systemctl restart db")
		awaitTimers(m, "active inactive inactive")

		editUnit(m, "/ExecStartPre/d")
		awaitTimers(m, "inactive inactive inactive")

		f.Shell(m, "elastic-etcd detach --yes && systemctl restart db", "0")
		f.Shell(m, "ls /run/systemd/system*/elastic-etcd-* | grep -E 'timer|generator'", "1")
	})
}

// TestSystemdHookOfAnEarlierMember has the records that a release without these timers leaves. Its operator has also
// written a file, and cannot change /etc/systemd.
func TestSystemdHookOfAnEarlierMember(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook(withSecret+" --daily-snapshot=no"))
	f.Shell(m, startAlone, "0")
	systemd.RetryScript(m, "! ls /var/lib/elastic-etcd/tls*/auth-due")
	editUnit(m, "s/--daily-snapshot=no//")
	m.Shell("rm /var/lib/elastic-etcd/timers.json")
	m.RebootCleanly()

	m.Shell("systemctl start db")
	makeRenewalDue(m)
	awaitRenewal(m)
	awaitTimers(m, "active inactive inactive")
	f.Shell(m, "elastic-etcd status", "3", "adopt --all --yes")

	// An operator who has turned the timer on gets all its tasks, whichever unit wants it.
	const onlyRenews = "elastic-etcd doctor 2>&1 | grep 'only renews'"
	f.Shell(m, onlyRenews, "0")
	f.Shell(m, "systemctl add-wants --runtime db.service elastic-etcd-maintain.timer", "0")
	f.Shell(m, onlyRenews, "1")
	f.Shell(m, "rm -r /run/systemd/system/db.service.wants && systemctl daemon-reload && "+onlyRenews, "0")
	m.Shell("rm /run/elastic-etcd/timers.json && systemctl restart db") // the hook finds the timer running
	f.Shell(m, onlyRenews, "1")

	systemd.PutFile(m, systemd.ConfigFile, "ELASTIC_ETCD_UNIT=db.service\nELASTIC_ETCD_SNAPSHOT_DIR=/srv/backups\n")
	m.Shell("mount --bind /etc/systemd /etc/systemd && mount -o remount,bind,ro /etc/systemd")
	f.Shell(m, "elastic-etcd adopt --all --yes", "0")
	awaitSnapshots(m, "/srv/backups")

	m.RebootCleanly()
	m.Shell("systemctl start db")
	awaitTimers(m, "active active active")
}

// TestSystemdHookKeepsTheChoicesOfAnAdoptedHost also adopts a hook that a script runs.
func TestSystemdHookKeepsTheChoicesOfAnAdoptedHost(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "ExecStartPre=+/bin/sh -c 'cd /; elastic-etcd apply "+withSecret+"'")
	f.Shell(m, startAlone, "0")
	f.Shell(m, "elastic-etcd setup --unit=db --secret-file=/etc/db.secret --hosts="+m.Addr, "78", "the hook of db.service")
	f.Shell(m, "elastic-etcd adopt --all --yes && systemctl disable --now elastic-etcd-snapshot.timer", "0")

	m.RebootCleanly()
	m.Shell("systemctl start db")
	awaitTimers(m, "active inactive active")
	f.Shell(m, "elastic-etcd snapshot save && elastic-etcd snapshot list --unit=db", "0")
}

// TestSystemdHookReportsMissingTimers first masks a timer, and then has the record of another unit's hook.
func TestSystemdHookReportsMissingTimers(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook(withSecret+" --snapshot-every=banana"))
	f.Shell(m, startAlone, "0")
	systemd.RetryScript(m, "journalctl --unit=db | grep 'snapshots will be missing'")

	m.Shell("systemctl mask --now elastic-etcd-maintain.timer")
	systemd.RetryScript(m, "elastic-etcd doctor -o json | grep 'renews no certificate'")

	editUnit(m, "s/--snapshot-every=banana//")
	m.Shell("sed -i s/db.service/other.service/ /var/lib/elastic-etcd/timers.json")
	f.Shell(m, "elastic-etcd doctor -o json", "4", "work for other.service")
	f.Shell(m, "elastic-etcd status", "3", "work for other.service")
	f.Shell(m, "elastic-etcd adopt --all", "0", "other.service")
}

// TestSystemdFullDiskPausesTheSnapshots fills the disk that also has the record of that pause.
func TestSystemdFullDiskPausesTheSnapshots(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "Environment=ELASTIC_ETCD_SNAPSHOT_DIR=/srv/backups", hook(withSecret+" --history-dir=/srv/history"))
	f.Shell(m, "mount -m -t tmpfs -o size=200M,mode=755 none /srv && "+startAlone, "0")
	awaitSnapshots(m, "/srv/backups")

	const tick = "systemctl reset-failed; systemctl start elastic-etcd-frequent; "
	m.Shell(`! cat /dev/zero >/srv/filler; eval "$(elastic-etcd client env)"; etcdctl put unsaved write`)
	for _, command := range []string{"status", "doctor"} {
		systemd.RetryScript(m, tick+"elastic-etcd "+command+" 2>&1 | grep 'has saved no write .*no space left'")
	}

	m.Shell("rm /srv/filler")
	systemd.RetryScript(m, tick+"! elastic-etcd status 2>&1 | grep 'has saved no write'")
}

func TestSystemdMistakeInASettingPausesTheSnapshots(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook(withSecret))
	f.Shell(m, startAlone, "0")
	awaitSnapshots(m, "/var/backups/etcd")

	systemd.PutFile(m, systemd.ConfigFile, "ELASTIC_ETCD_SNAPSHOT_RECIPIENT=/etc/missing.pub\n")
	m.Shell("systemctl daemon-reload")
	const tick = "systemctl reset-failed; ! systemctl start elastic-etcd-frequent; "
	systemd.RetryScript(m, tick+"elastic-etcd status 2>&1 | grep 'has saved no write .*missing.pub'")
}
