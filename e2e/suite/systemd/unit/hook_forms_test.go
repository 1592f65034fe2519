package unit

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/generator"
)

// TestSystemdHookNeverReadsItsDecision passes a variable that the decision unsets, and deletes a line that it repeats.
func TestSystemdHookNeverReadsItsDecision(t *testing.T) {
	slots.Parallel(t)
	for name, line := range map[string]string{
		"flag":     hook("--discovery=TOKEN"),
		"variable": "Environment=ETCD_DISCOVERY=TOKEN\nExecStartPre=+/bin/sh -uc 'elastic-etcd apply --discovery $$ETCD_DISCOVERY'",
	} {
		t.Run(name, func(t *testing.T) {
			f := systemd.NewFleet(t, "/")
			m := bootWithOwnUnit(f, "Environment=ETCD_WAL_DIR=/var/lib/db/wal", strings.Replace(line, "TOKEN", f.NewToken(1), 1))
			awaitState(m, "active")
			f.WriteKey(m)
			f.Shell(m, "timeout 60 systemctl restart db", "0")

			m.Shell("systemctl stop db && mv /var/lib/db/wal /var/lib/db/member")
			editUnit(m, "/WAL_DIR/d")
			f.Shell(m, "timeout 60 systemctl start db", "0")
			f.WantKey(m)

			editUnit(m, "/ExecStartPre/d")
			f.Shell(m, "elastic-etcd detach --yes && ! systemctl cat db | grep elastic-etcd", "0")
		})
	}
}

// TestSystemdHookOutlastsItsTimeout reloads systemd after a wait that was longer than the start timeout.
func TestSystemdHookOutlastsItsTimeout(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "Restart=on-abort", "TimeoutStartSec=15", hook(withSecret))
	m.Run("systemctl", "start", "--no-block", hookedUnit)
	systemd.RetryScript(m, "test $(journalctl --unit=db | grep -c 'trying again') -gt 4")

	m.Shell(createSecret)
	awaitState(m, "active")
}

// TestSystemdHookNamesASandboxThatCannotWork then follows the advice.
func TestSystemdHookNamesASandboxThatCannotWork(t *testing.T) {
	slots.Parallel(t)
	for setting, c := range map[string]struct{ lines, cure string }{
		"TemporaryFileSystem": {"TemporaryFileSystem=/var:ro\n" + hook(withSecret), "$aBindPaths=/var/lib/elastic-etcd"},
		"LoadCredential": {"User=nobody\nLoadCredential=db.secret:/etc/db.secret\n" + hook("--secret-file=/run/credentials/%n/db.secret ALONE"),
			"/LoadCredential/d; s,/run/credentials/%n,/etc,"},
	} {
		t.Run(setting, func(t *testing.T) {
			f := systemd.NewFleet(t, "/")
			m := bootToDerive(f, c.lines)
			f.Shell(m, startAlone, "1")
			systemd.RetryScript(m, "journalctl --identifier=elastic-etcd | grep "+setting+"=")

			editUnit(m, c.cure)
			f.Shell(m, "mkdir -p /var/lib/elastic-etcd && timeout 100 systemctl start db", "0")
			awaitSnapshots(m, "/var/backups/etcd")
		})
	}
}

// TestSystemdHookInAnEscapedInstance also has a dynamic user, who has no name outside of the unit.
func TestSystemdHookInAnEscapedInstance(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "DynamicUser=yes", hook(withSecret))
	m.Shell("sed -i 's/ systemd//' /etc/nsswitch.conf; cd /etc/systemd/system; mv db.service db@.service; systemctl daemon-reload")
	f.Shell(m, startAlone+`@$(systemd-escape pg-main)`, "0")
	awaitSnapshots(m, "/var/backups/etcd")

	makeRenewalDue(m)
	awaitRenewal(m)
	f.Shell(m, "elastic-etcd restart --yes", "0")
}

// TestSystemdHookInDebiansUnit follows the manual on hosts whose etcd has started with its defaults.
func TestSystemdHookInDebiansUnit(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	hosts := []*machine.Machine{installBinaries(f), installBinaries(f), installBinaries(f)}
	list := hosts[0].Addr + "," + hosts[1].Addr + "," + hosts[2].Addr
	dropIn := strings.Replace(page.After(f, "docs/hook.md", "With Debian's or Ubuntu's package").Text, "10.0.0.1,10.0.0.2,10.0.0.3", list+" --dead-after=3s", 1)
	secret := f.Discovery.Run("elastic-etcd", "secret", "new")

	for _, m := range hosts {
		m.Write("/etc/systemd/system/etcd.service", systemd.EtcdUnit, 0o644)
		m.Write("/etc/etcd.secret", secret, 0o600)
		m.Boot()
		m.Run("systemctl", "start", "etcd")

		systemd.PutFile(m, "/etc/systemd/system/etcd.service.d/hook.conf", dropIn)
		f.FollowManual(m, "docs/hook.md", "## Start it and check it")
	}

	systemd.RetryScript(hosts[0], "elastic-etcd status")

	// The line asks for no compaction. The new cluster has it all the same, also after a restart and on a new member.
	const compacts = "ETCD_AUTO_COMPACTION_RETENTION=1h"
	f.WantEnviron(hosts[0], "etcd.service", compacts)
	before := systemd.EtcdProperty(hosts[0], "InvocationID")
	f.Shell(hosts[0], "elastic-etcd restart --if-changed && systemctl show -P InvocationID etcd", "0", before)
	f.Shell(hosts[0], "elastic-etcd restart", "0")
	for _, m := range hosts[:2] {
		systemd.RetryScript(m, "elastic-etcd maintain") // it publishes the host's settings
	}

	hosts[2].Shell("systemctl stop etcd && rm -r /var/lib/etcd/* /var/lib/elastic-etcd/*.settings* && systemctl start etcd")
	for _, m := range hosts {
		f.WantEnviron(m, "etcd.service", compacts)
		systemd.RetryScript(m, "elastic-etcd maintain")
	}
	hosts[0].Shell(`cp "$(elastic-etcd snapshot save)" /root/saved.db`)

	hosts[1].Shell("sed -i 's/--dead-after=3s/& --auto-compaction=0/' /etc/systemd/system/etcd.service.d/hook.conf && systemctl daemon-reload && systemctl restart etcd")
	if slices.Contains(systemd.Environ(hosts[1], "etcd.service"), compacts) {
		t.Error("etcd compacts in spite of --auto-compaction=0")
	}

	for _, m := range hosts {
		m.Run("systemctl", "stop", "etcd")
	}

	etcdutl, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}
	hosts[0].Copy(etcdutl, "/usr/bin/etcdutl")
	f.Shell(hosts[0], "rm -r /var/lib/etcd/* /var/lib/elastic-etcd && elastic-etcd restore --yes --unit=etcd /root/saved.db && systemctl start etcd", "0")
	f.WantEnviron(hosts[0], "etcd.service", compacts)
}

func TestSystemdCheckConfigMissesTheProgram(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, hook(withSecret))
	f.Shell(m, createSecret+" && rm /usr/bin/etcd && elastic-etcd check-config --unit=db", "78", "/usr/bin/etcd does not exist")

	m.Write("/etc/systemd/system/fetch.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n", 0o644)
	f.Shell(m, "systemctl add-requires db.service fetch", "0")
	f.Shell(m, "elastic-etcd check-config --unit=db", "0", "from fetch.service")
}

// TestSystemdHookScriptOnALateDisk hides the script while the generator runs, which then adds its own apply.
func TestSystemdHookScriptOnALateDisk(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "ExecStartPre=+/srv/hook.sh "+withSecret)
	m.Shell(`printf '#!/bin/sh\nexec elastic-etcd apply "$@"\n' | install -D /dev/stdin /srv/hook.sh`)
	f.Shell(m, startAlone+" && elastic-etcd adopt --all --yes", "0")

	m.Shell("mv /srv/hook.sh /srv/unmounted && systemctl daemon-reload && mv /srv/unmounted /srv/hook.sh")
	f.Shell(m, "systemctl cat db", "0", generator.WiringName)
	f.Shell(m, "timeout 100 systemctl restart db && systemctl cat db", "0", generator.HookConfigName)
}

func TestSystemdHookScriptKeepsThePackage(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "ExecStartPre=+/etc/join "+withSecret)
	m.Shell(`printf '#!/bin/sh\nexec elastic-etcd apply "$@"\n' | install /dev/stdin /etc/join`)
	m.Copy(repo.Path("packaging/scripts/preremove.sh"), "/root/preremove")
	f.Shell(m, startAlone, "0")
	f.Shell(m, "/root/preremove remove", "1", "db.service")

	editUnit(m, "/ExecStartPre/d")
	f.Shell(m, "/root/preremove remove", "0")
}

func TestSystemdRestartInACrashLoop(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "RestartSec=1h", "ExecStartPre=/usr/bin/test ! -e /etc/broken", hook(withSecret))
	f.Shell(m, startAlone+" && touch /etc/broken && systemctl restart --no-block db", "0")
	systemd.RetryScript(m, "systemctl show -P SubState db | grep auto-restart")

	if said := f.Shell(m, "rm /etc/broken && elastic-etcd restart --yes", "0"); strings.Contains(said, "older") {
		t.Errorf("another release gets the blame: %s", said)
	}
}

func TestSystemdHookScriptWithASpecifier(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "ExecStartPre=+%E/%N-hook "+withSecret)
	m.Shell(`printf '#!/bin/sh\nexec elastic-etcd apply "$@"\n' | install /dev/stdin /etc/db-hook`)
	f.Shell(m, startAlone, "0")
	awaitSnapshots(m, "/var/backups/etcd")

	m.Shell("mv /etc/db-hook /usr/local/bin/renamed")
	editUnit(m, "s,%E/%N-hook,renamed,")
	f.Shell(m, "elastic-etcd restart --yes", "0")
}

func TestSystemdHookWithATypoInAVariable(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "EnvironmentFile=/etc/default/db", hook(withSecret+" $OPTIONS"))
	f.Shell(m, "echo OPTIONS=--timeout=1m >/etc/default/db && "+startAlone, "0")

	m.Shell("echo OPTIONS=--timeuot=2m >/etc/default/db")
	f.Shell(m, "elastic-etcd restart --yes", "78", "timeuot")
	f.Shell(m, "elastic-etcd plan", "0", "timeuot")
	f.Shell(m, "elastic-etcd status", "3", "timeuot")
	f.Shell(m, "systemctl is-active db", "0")
	f.Shell(m, "systemctl stop db && elastic-etcd plan", "2", "timeuot")
}

// TestSystemdHookByItsBareName keeps its timers through an edit, and when adopt is undone.
func TestSystemdHookByItsBareName(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "ExecStartPre=+elastic-etcd apply --metrics-dir=/var/lib/metrics "+withSecret)
	f.Shell(m, startAlone, "0")
	editUnit(m, "s/--new//")

	f.Shell(m, "elastic-etcd adopt --all --yes && systemctl is-active elastic-etcd-metrics.timer && elastic-etcd detach --yes", "0")
	awaitTimers(m, "active active active")
	makeRenewalDue(m)
	awaitRenewal(m)
}

func TestSystemdRestoreNeedsTheCredential(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := bootToDerive(f, "LoadCredential=s:/etc/db.secret", hook("--secret-file=/run/credentials/%n/s ALONE"))
	f.Shell(m, startAlone+" && elastic-etcd config set --yes snapshot-keep=9 && elastic-etcd snapshot save", "0")
	m.Reboot()

	const restore = "elastic-etcd restore --yes /var/backups/etcd"
	f.Shell(m, restore, "78", "would be lost")
	f.Shell(m, restore+" --secret-file=/etc/db.secret && systemctl start db", "0",
		"the cluster keeps its settings", "generation=1")
}
