package setup

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// TestSystemdFirstRuns checks that new hosts have a snapshot, a history and reports before any timer has elapsed.
func TestSystemdFirstRuns(t *testing.T) {
	f := systemd.NewDebianFleet(t)
	line := secret.New().Reveal()
	boot := func() *machine.Machine {
		m := f.BootWithPackage()
		for _, name := range []string{"maintain", "frequent"} { // a margin for slow machines
			systemd.PutFile(m, "/etc/systemd/system/elastic-etcd-"+name+".timer.d/later.conf", "[Timer]\nOnActiveSec=\nOnActiveSec=100s\n")
		}
		m.Shell("systemctl mask etcd.service; " + systemd.InstallEtcd)
		systemd.PutFile(m, "/root/etcd.secret", line)
		return m
	}

	const setup = "elastic-etcd setup --secret-file etcd.secret --dead-after 2s --hosts "

	first := boot()
	f.Shell(first, setup+first.Addr+" --new", "0", "etcd serves")
	wantFirstRuns(f, first)

	unattended := boot()
	hosts := first.Addr + "," + unattended.Addr
	f.Shell(unattended, setup+hosts+" --no-block", "0")
	systemd.RetryScript(unattended, "ls /var/backups/etcd/frequent/*.db.zst.json")
	wantFirstRuns(f, unattended)
	f.Shell(first, "elastic-etcd config show snapshot-every", "0", "all hosts")

	failing := boot()
	systemd.PutFile(failing, "/etc/systemd/system/elastic-etcd-maintain.service.d/fail.conf", "[Service]\nExecStartPre=/bin/false\n")
	f.Shell(failing, setup+hosts+","+failing.Addr+" --snapshot-every=off", "0", "etcd serves")
	f.Shell(failing, "systemctl is-failed elastic-etcd-maintain.service", "0")
	f.Shell(first, "elastic-etcd config show", "0", "maintain has not run there yet\n")
	f.Shell(failing, "elastic-etcd snapshot list", "0", "no snapshot in /var/backups/etcd yet", "elastic-etcd snapshot save")
	f.Shell(failing, "mv /var/backups/etcd /var/backups/away && elastic-etcd snapshot list", "78", "/var/backups/etcd")

	// Without the timer, the directory is missed only once it has had a snapshot.
	failing.Run("systemctl", "disable", "--now", "elastic-etcd-snapshot.timer")
	f.Shell(failing, "elastic-etcd snapshot list", "0", "no snapshot in /var/backups/etcd yet")
	f.Shell(failing, "elastic-etcd snapshot save && elastic-etcd snapshot list", "0", "  latest\n")
	f.Shell(failing, "mv /var/backups/etcd /var/backups/gone && elastic-etcd snapshot list", "78", "does not exist")
}

func wantFirstRuns(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	systemd.RetryScript(m, "! systemctl list-jobs | grep elastic-etcd") // setup does not wait for a slow run
	f.Shell(m, "elastic-etcd snapshot list", "0", "1 frequent snapshot")
	f.Shell(m, "elastic-etcd doctor || true", "0", "The history of this host begins at")
	for _, name := range []string{"maintain", "frequent"} {
		f.Shell(m, "systemctl show -p LastTriggerUSecMonotonic elastic-etcd-"+name+".timer", "0", "=0\n")
	}
}
