package unit

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

const createSecret = "umask 077 && elastic-etcd secret new >/etc/db.secret"

// bootToDerive boots a machine whose unit leaves etcd's name and URLs to its hook. In the lines, ALONE stands for the
// flags that bootstrap a cluster of one.
func bootToDerive(f *systemd.Fleet, lines ...string) *machine.Machine {
	m := installBinaries(f)
	own := strings.ReplaceAll(strings.Join(lines, "\n"), "ALONE", "--new --dead-after=1s --hosts="+m.Addr)
	m.Write("/etc/systemd/system/"+hookedUnit, `[Service]
Type=notify
StateDirectory=db
Environment=ETCD_DATA_DIR=/var/lib/db
ExecStart=/usr/bin/etcd
`+own+"\n", 0o644)
	m.Boot()
	return m
}

// TestSystemdHookWaitsForItsSecret delivers the secret after the first start, as the agent of a vault may.
func TestSystemdHookWaitsForItsSecret(t *testing.T) {
	slots.Parallel(t)
	for _, restart := range []string{"always", "on-abnormal"} {
		t.Run(restart, func(t *testing.T) {
			m := bootToDerive(systemd.NewFleet(t, "/"), "Restart="+restart, hook("--secret-file=/etc/db.secret ALONE"))
			m.Run("systemctl", "start", "--no-block", hookedUnit)
			systemd.RetryScript(m, "journalctl --quiet | grep 'db.secret: no such file'")

			m.Shell(createSecret)
			awaitState(m, "active")
		})
	}
}

// TestSystemdHookSharesItsSecret gives a hook a secret that other processes cannot read at the same path. promote needs
// it to enable auth, and the other commands to reach etcd.
func TestSystemdHookSharesItsSecret(t *testing.T) {
	slots.Parallel(t)
	inShell := func(script string) string { return "ExecStartPre=+/bin/bash -ec '" + script + "'" }
	for name, lines := range map[string][]string{
		"temporary":  {inShell("cp /etc/db.secret /run/s; elastic-etcd apply --secret-file=/run/s ALONE; rm /run/s")},
		"pipe":       {inShell("elastic-etcd apply --secret-file <(cat /etc/db.secret) ALONE")},
		"relative":   {"WorkingDirectory=/etc", hook("--secret-file=db.secret ALONE")},
		"credential": {"LoadCredential=s:/etc/db.secret", hook("--secret-file=${CREDENTIALS_DIRECTORY}/s ALONE")},
	} {
		t.Run(name, func(t *testing.T) {
			f := systemd.NewFleet(t, "/")
			m := bootToDerive(f, lines...)
			f.Shell(m, createSecret+" && timeout 100 systemctl start db", "0")

			systemd.RetryScript(m, "! ls /var/lib/elastic-etcd/tls*/auth-due")
			awaitSnapshots(m, "/var/backups/etcd")
			if name != "relative" {
				f.Shell(m, "elastic-etcd secret rotate --yes", "78", "to the source")
			}
			f.Shell(m, "elastic-etcd check-config && elastic-etcd snapshot save && systemctl restart db", "0")
		})
	}
}

// TestSystemdRestoreBesideAHook tests a backup in a scratch directory, on a host whose own member keeps running.
func TestSystemdRestoreBesideAHook(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook("--secret-file=/etc/db.secret ALONE"))
	f.Shell(m, createSecret+" && timeout 100 systemctl start db", "0")
	systemd.RetryScript(m, "! ls /var/lib/elastic-etcd/tls*/auth-due")

	const (
		save    = `id=$(elastic-etcd snapshot save --dir=/root/backups -o json | grep -Pom1 '"cluster": "\K\w+')`
		scratch = "--name=test --data-dir=/root/test --initial-advertise-peer-urls=http://127.0.0.1:3380"
	)
	f.Shell(m, save+" && elastic-etcd restore --unrelated=$id "+scratch+" /root/backups", "0")
	f.Shell(m, "test -e /root/test/member/snap/db", "0")

	// A wrong directory alone names no other member.
	f.Shell(m, "elastic-etcd leave --data-dir=/root/typo", "78", "last voter")
}

// TestSystemdWaitingHookLetsTheBootGoOn gets its secret from a unit that follows multi-user.target, as cloud-init's
// runcmd does. A unit that requires etcd, even indirectly, must still start afterwards.
func TestSystemdWaitingHookLetsTheBootGoOn(t *testing.T) {
	const flags, units = "--timeout=3s " + withSecret, "/etc/systemd/system/"
	slots.Parallel(t)
	for name, lines := range map[string][]string{
		"line":    {"Restart=on-abnormal", hook(flags)},
		"oneshot": {"[Unit]", "Requires=join.service", "After=join.service"},
	} {
		t.Run(name, func(t *testing.T) {
			m := bootToDerive(systemd.NewFleet(t, "/"), lines...)
			putOneshot(m, "--retry --timeout=3s --new --hosts="+m.Addr)
			systemd.PutFile(m, units+"final.service",
				"[Unit]\nAfter=multi-user.target\n[Service]\nType=oneshot\nExecStart=/bin/sh -c '"+createSecret+"'\n")
			systemd.PutFile(m, units+"client.service",
				"[Unit]\nRequires=stack.target\nAfter=stack.target\n[Service]\nExecStart=/bin/sleep 1h\n")
			systemd.PutFile(m, units+"stack.target", "[Unit]\nRequires=db.service\nAfter=db.service\n")
			m.Shell("systemctl add-wants multi-user.target db final client && sync")

			m.Reboot()
			awaitState(m, "active")
			systemd.RetryScript(m, "systemctl is-active client")
		})
	}
}
