package unit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// hookedUnit is not etcd.service, which the hosts have too, so a hook that configures the default unit fails.
const hookedUnit = "db.service"

// writeOwnUnit gives a machine a unit that starts etcd with its own name and URLs, and with these further lines.
func writeOwnUnit(m *machine.Machine, lines ...string) {
	m.Write("/etc/systemd/system/"+hookedUnit, ownUnit(m, lines...), 0o644)
}

func ownUnit(m *machine.Machine, lines ...string) string {
	return fmt.Sprintf(`[Service]
Type=notify
User=nobody
StateDirectory=db
Environment=ETCD_NAME=%[1]s ETCD_DATA_DIR=/var/lib/db
Environment=ETCD_LISTEN_PEER_URLS=http://%[2]s:2380 ETCD_INITIAL_ADVERTISE_PEER_URLS=http://%[2]s:2380
Environment=ETCD_LISTEN_CLIENT_URLS=http://%[2]s:2379 ETCD_ADVERTISE_CLIENT_URLS=http://%[2]s:2379
ExecStart=/usr/bin/etcd
%[3]s
`, m.Name, m.Addr, strings.Join(lines, "\n"))
}

func hook(flags string) string { return "ExecStartPre=+/usr/bin/elastic-etcd apply " + flags }

// bootWithOwnUnit boots a new machine, and begins the start of its unit.
func bootWithOwnUnit(f *systemd.Fleet, lines ...string) *machine.Machine {
	m := f.Install()
	writeOwnUnit(m, lines...)
	m.Boot()
	m.Run("systemctl", "start", "--no-block", hookedUnit)
	return m
}

func awaitState(m *machine.Machine, want string) {
	m.WaitFor(hookedUnit+" to be "+want, hookedUnit, func() error {
		if state := systemd.UnitProperty(m, hookedUnit, "ActiveState"); state != want {
			return fmt.Errorf("it is %s", state)
		}
		return nil
	})
}

// TestSystemdHook grows a cluster from one to three members, each of which has only one line in its unit.
func TestSystemdHook(t *testing.T) {
	systemd.OnRoots(t, []string{"this"}, func(f *systemd.Fleet) {
		flags := "--discovery " + f.NewToken(1) + " --cluster-size=3"
		first := bootWithOwnUnit(f, hook(flags))
		awaitState(first, "active")
		f.WriteKey(first)

		second := bootWithOwnUnit(f, "ExecCondition=+/usr/bin/elastic-etcd apply "+flags)
		third := bootWithOwnUnit(f, "ExecStartPre=+/bin/sh -c 'elastic-etcd apply "+flags+"'")
		wantVoters(f, first, 3)
		f.WantKey(third)

		for _, m := range []*machine.Machine{first, second, third} {
			awaitState(m, "active")
			systemd.RetryScript(m, "elastic-etcd status")
			f.Shell(m, "elastic-etcd check-config && elastic-etcd plan && elastic-etcd snapshot save", "0")
		}
		f.Shell(second, "elastic-etcd restart --yes", "0")
	})
}

// TestSystemdHookOfTheManual bootstraps a cluster from the manual's unit with a discovery URL.
func TestSystemdHookOfTheManual(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		service := page.After(f, "docs/reference/systemd.md", "to use a discovery URL").Text
		service = strings.Replace(service, "http://discovery.example.org:8087/TOKEN", f.NewToken(3), 1)

		hosts := []*machine.Machine{f.Install(), f.Install(), f.Install()}
		for _, m := range hosts {
			own := strings.ReplaceAll(service, "//10.0.0.1:", "//"+m.Addr+":")
			m.Write("/etc/systemd/system/etcd.service", own, 0o644)
			m.Boot()
			m.Run("systemctl", "start", "--no-block", "etcd")
		}

		for _, m := range hosts {
			systemd.RetryScript(m, "elastic-etcd status")
		}
		f.Shell(hosts[0], "elastic-etcd status", "0", hosts[0].Name, hosts[1].Name, hosts[2].Name)
	})
}

// TestSystemdHookFollowsAMovedDataDir edits a variable of the unit that the drop-in of the last start overrides.
func TestSystemdHookFollowsAMovedDataDir(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := bootWithOwnUnit(f, "StateDirectory=moved", hook("--discovery="+f.NewToken(1)))
		awaitState(m, "active")
		f.WriteKey(m)

		m.Shell("systemctl stop db && sed -i s,=/var/lib/db,=/var/lib/moved, /etc/systemd/system/db.service")
		f.Shell(m, "systemctl daemon-reload && elastic-etcd plan", "78", "data-elsewhere")

		// Nothing at the former path shows any more that this host had data.
		f.Shell(m, "mv /var/lib/db/member /var/lib/misplaced && timeout 60 systemctl start db", "1")
		f.Shell(m, "elastic-etcd plan", "78", "data-elsewhere")
		f.Shell(m, "elastic-etcd status", "75", `at its last start it used "/var/lib/db"`)

		f.Shell(m, "mv /var/lib/misplaced /var/lib/moved/member && timeout 60 systemctl start db", "0")
		f.WantKey(m)
	})
}

// TestSystemdFollowsAMovedDataDir does the same in an untidy unit, with the generator and with contrib's
// elastic-etcd.service. restart must see the edit before it stops etcd.
func TestSystemdFollowsAMovedDataDir(t *testing.T) {
	slots.Parallel(t)
	for name, oneshot := range map[string]bool{"generator": false, "oneshot": true} {
		t.Run(name, func(t *testing.T) {
			f := systemd.NewFleet(t, "/")
			f.Oneshot = oneshot
			m := f.NewHost(f.NewToken(1))
			m.Boot()
			systemd.WaitActive(m)
			f.WriteKey(m)

			const unit = " /etc/systemd/system/etcd.service"
			m.Shell("sed -i s,=/var/lib/etcd/default,=/var/lib/etcd/moved," + unit)
			m.Shell("sed -i '/^ExecStart=/i a line that systemd ignores'" + unit + " && systemctl daemon-reload")
			f.Shell(m, "elastic-etcd restart --yes", "78", "is not restarted", "/var/lib/etcd/moved")
			f.WantKey(m) // the refusal came before the stop

			m.Shell("systemctl stop etcd && mv /var/lib/etcd/default /var/lib/etcd/misplaced")
			f.Shell(m, "elastic-etcd plan", "78", "data-elsewhere")

			m.Shell("mv /var/lib/etcd/misplaced /var/lib/etcd/moved")
			if oneshot {
				f.Shell(m, "timeout 60 systemctl start elastic-etcd", "0")
			}
			f.Shell(m, "timeout 60 systemctl start etcd", "0")
			f.WantKey(m)
		})
	}
}

// TestSystemdLeaveIgnoresAnEditOfTheUnit describes another member in etcd's unit. That edit is for the next start, so
// leave must still remove this host's member.
func TestSystemdLeaveIgnoresAnEditOfTheUnit(t *testing.T) {
	slots.Parallel(t)
	for name, verb := range map[string]string{"running": "start", "stopped": "stop"} {
		t.Run(name, func(t *testing.T) {
			f := systemd.NewFleet(t, "/")
			hosts := f.Bootstrap(f.NewToken(3), 3)
			for _, m := range hosts {
				systemd.RetryScript(m, "elastic-etcd status")
			}

			leaver, other := hosts[0], hosts[1]
			leaver.Run("systemctl", verb, "etcd")
			leaver.Run("sed", "-i", "/_INITIAL_ADVERTISE_PEER_URLS=/d", systemd.ConfigFile) // it overrides the unit
			variables := "Environment=ETCD_NAME=" + other.Name + " ETCD_DATA_DIR=/var/lib/etcd/other" +
				" ETCD_INITIAL_ADVERTISE_PEER_URLS=http://" + other.Addr + ":2380"
			leaver.Run("sed", "-i", "/^Environment=/c "+variables, "/etc/systemd/system/etcd.service")

			f.Shell(leaver, "systemctl daemon-reload && elastic-etcd leave", "0", `("`+leaver.Name+`")`)
			f.WriteKey(other)
		})
	}
}

// TestSystemdHookUsesOwnList bootstraps from the list in the unit, although the second host comes after the unit's start
// timeout. Each decision replaces that list, and the next start must still find it.
func TestSystemdHookUsesOwnList(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		a, b := f.Install(), f.Install()
		list := fmt.Sprintf("Environment=ETCD_INITIAL_CLUSTER=%s=http://%s:2380,%s=http://%s:2380", a.Name, a.Addr, b.Name, b.Addr)
		for _, m := range []*machine.Machine{a, b} {
			writeOwnUnit(m, list, "TimeoutStartSec=10", hook("--new --dead-after=2s"))
			m.Boot()
		}
		a.Run("systemctl", "start", "--no-block", hookedUnit)
		a.Shell("sleep 12; systemctl show -p SubState " + hookedUnit + " | grep start-pre") // the time itself is the condition
		b.Run("systemctl", "start", "--no-block", hookedUnit)
		awaitState(a, "active")
		awaitState(b, "active")

		for range 2 {
			systemd.RetryScript(a, "systemctl restart "+hookedUnit)
		}
		f.Shell(a, "elastic-etcd status", "3", b.Name)
	})
}

// TestSystemdHookWaits lets a host wait beyond --timeout, also if its unit is restarted only after a crash.
func TestSystemdHookWaits(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		flags := "--discovery=" + f.NewToken(3) + " --dead-after=1s --timeout=8s"
		early := []*machine.Machine{bootWithOwnUnit(f, hook(flags)), bootWithOwnUnit(f, hook(flags), "Restart=on-abnormal")}
		for _, m := range early {
			systemd.RetryScript(m, "journalctl --quiet ELASTIC_ETCD_EXIT=75 | grep .")
		}

		last := bootWithOwnUnit(f, hook(flags))
		wantVoters(f, last, 3)
		for _, m := range early {
			awaitState(m, "active")
		}
	})
}

// TestSystemdHookStaysDown checks that systemd does not repeat a final refusal, until the operator starts the unit.
func TestSystemdHookStaysDown(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := bootWithOwnUnit(f, "Restart=always", hook("--discovery="+f.NewToken(1)+" --no-such-flag"))
		awaitState(m, "failed")

		m.Shell("sed -i s/--no-such-flag// /etc/systemd/system/db.service && systemctl daemon-reload && systemctl start db")
		if restart := systemd.UnitProperty(m, hookedUnit, "Restart"); restart != "always" {
			f.Errorf("after the next start, the unit has Restart=%s", restart)
		}

		m.Shell("systemctl stop db && rm /var/lib/db/member/wal/* && systemctl start --no-block db")
		systemd.RetryScript(m, "journalctl --quiet ELASTIC_ETCD_EXIT=78 | grep .")
		awaitState(m, "failed")
	})
}

// TestSystemdHookWithMistakes checks that a mistake in the line is found before a start, and never leads to a second cluster.
func TestSystemdHookWithMistakes(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := bootWithOwnUnit(f, hook("--discovery="+f.NewToken(1)+" --dead-after=2m"))
		awaitState(m, "active")
		edit := func(script string) {
			m.Shell("sed -i '" + script + "' /etc/systemd/system/db.service && systemctl daemon-reload")
		}

		edit("s/=+/=/")
		f.Shell(m, "elastic-etcd check-config", "78", "put + before")

		edit("s/Pre=/Pre=-+/; s/--dead-after/--dead-afer/")
		f.Shell(m, "elastic-etcd check-config", "78", "--dead-afer", "prefix -")

		m.Shell("systemctl stop db && rm -r /var/lib/db/member")
		f.Shell(m, "systemctl start db", "1")
		f.Shell(m, "test -e /var/lib/db/member/snap/db", "1")
	})
}

// TestSystemdDropInFailsClosed redirects -o dropin in a oneshot unit, which is all that ties etcd's unit to it.
func TestSystemdDropInFailsClosed(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		token := f.NewToken(2)
		for _, flags := range []string{"--dead-after=1s --timeout=2s", "--no-such-flag"} {
			m := f.Install()
			writeOwnUnit(m)
			m.Write("/etc/systemd/system/elastic-etcd.service", fmt.Sprintf(`[Unit]
Before=db.service
[Service]
Type=oneshot
ExecStartPre=/bin/mkdir -p /run/systemd/system/db.service.d
ExecStart=/bin/sh -c 'elastic-etcd -o dropin --name=%s --data-dir=/var/lib/db --initial-advertise-peer-urls=http://%s:2380 --discovery=%s %s >/run/systemd/system/db.service.d/99-elastic-etcd.conf'
ExecStartPost=/bin/systemctl daemon-reload
`, m.Name, m.Addr, token, flags), 0o644)
			m.Boot()

			f.Shell(m, "systemctl start elastic-etcd db", "1") // etcd's unit is loaded, and its start is queued
			f.Shell(m, "systemctl start db", "1")
			f.Shell(m, "test -e /var/lib/db/member/snap/db", "1")
		}
	})
}

// TestSystemdHookIsAdoptedAndDetached adds the timers to a hooked host, takes them away, and then removes the hook.
func TestSystemdHookIsAdoptedAndDetached(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := bootWithOwnUnit(f, hook("--discovery="+f.NewToken(1)))
		awaitState(m, "active")
		f.WriteKey(m)

		f.Shell(m, "elastic-etcd secret new >etcd.secret && elastic-etcd adopt --all --yes --signing-secret-file etcd.secret", "0")
		f.Shell(m, "systemctl restart db && systemctl start elastic-etcd-maintain elastic-etcd-snapshot && ls /var/backups/etcd/*.db*", "0")
		if condition := systemd.UnitProperty(m, hookedUnit, "ExecCondition"); condition != "" {
			f.Errorf("the unit has a second apply: %s", condition)
		}

		f.Shell(m, "elastic-etcd detach --yes && systemctl restart db", "0", "keeps its hook")
		f.Shell(m, "elastic-etcd detach --yes", "78", "remove that line")
		f.Shell(m, "sed -i /ExecStartPre/d /etc/systemd/system/db.service && systemctl daemon-reload && elastic-etcd detach --yes", "0")

		m.Shell("rm /usr/bin/elastic-etcd")
		m.RebootCleanly()
		m.Run("systemctl", "start", hookedUnit)
		f.WantKey(m)
	})
}
