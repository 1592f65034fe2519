package unit

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdLife runs hosts with the package and one configuration file. They bootstrap a cluster, reboot, survive a
// crash, and one is lost and replaced.
func TestSystemdLife(t *testing.T) {
	slots.Parallel(t)
	for name, oneshot := range map[string]bool{"generator": false, "oneshot": true} {
		t.Run(name, func(t *testing.T) {
			f := systemd.NewFleet(t, "/")
			f.Oneshot = oneshot
			life(f)
		})
	}
}

func life(f *systemd.Fleet) {
	f.Helper()
	token := f.NewToken(3)
	hosts := []*machine.Machine{f.NewHost(token), f.NewHost(token), f.NewHost(token)}
	for _, h := range hosts {
		h.Boot()
	}

	for _, h := range hosts {
		systemd.WaitActive(h)
	}

	f.WantMembers(hosts[0], hosts...)

	hosts[0].Reboot()
	systemd.WaitActive(hosts[0])
	f.WantMembers(hosts[0], hosts...)

	crash(f, hosts[0])
	f.WantMembers(hosts[0], hosts...)

	hosts[1].PowerOff()
	fresh := f.NewHost(token)
	fresh.Boot()
	systemd.WaitActive(fresh)
	f.WantMembers(fresh, hosts[0], hosts[2], fresh)
	decisionsAreRecorded(f, fresh, "join-listed")
	removalIsExplained(f, fresh, hosts[1])
	if !f.Oneshot {
		surplusIsRefused(f, token, fresh)
	}
}

// crash kills etcd. Restart= starts it again through elastic-etcd. A later reload must
// keep its configuration.
func crash(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	before := systemd.EtcdProperty(m, "NRestarts")
	m.Run("systemctl", "kill", "-s", "KILL", "etcd.service")
	m.WaitFor("etcd to be restarted", "etcd.service", func() error {
		if systemd.EtcdProperty(m, "NRestarts") == before || systemd.EtcdProperty(m, "ActiveState") != "active" {
			return errors.New("not yet")
		}
		return nil
	})

	m.Run("systemctl", "daemon-reload")
	if env := systemd.EtcdProperty(m, "Environment"); !strings.Contains(env, "ETCD_INITIAL_CLUSTER_STATE=existing") {
		f.Fatalf("after a reload, the environment is %s", env)
	}
}

// decisionsAreRecorded checks that journalctl finds the decision by its message ID.
func decisionsAreRecorded(f *systemd.Fleet, m *machine.Machine, reason string) {
	f.Helper()
	m.Run("journalctl", "--sync")
	out := m.Run("journalctl", "--no-pager", "-o", "json", "MESSAGE_ID=5f2a6c31d0b94e0c8a3c7e914d2f6b08")
	if !strings.Contains(out, `"ELASTIC_ETCD_REASON":"`+reason+`"`) {
		f.Fatalf("no record of the decision: %s", out)
	}
}

// removalIsExplained checks that explain on the replacement host says why it removed the member, and that its journal
// names the history file.
func removalIsExplained(f *systemd.Fleet, by, lost *machine.Machine) {
	f.Helper()
	said := by.Run("elastic-etcd", "explain", "--member="+lost.Name)
	for _, part := range []string{"removes member " + lost.Name, "according to", "this version decides the same"} {
		if !strings.Contains(said, part) {
			f.Fatalf("%q is not in\n%s", part, said)
		}
	}
	told := by.Run("journalctl", "--no-pager", "-o", "json", "MESSAGE_ID=5f2a6c31d0b94e0c8a3c7e914d2f6b08", "ELASTIC_ETCD_STEP=remove")
	if strings.Count(told, `"ELASTIC_ETCD_HISTORY":"/var/lib/elastic-etcd/history/changes/`) != 1 || !strings.Contains(told, "step=remove") {
		f.Fatalf("the journal has %s", told)
	}
}

// surplusIsRefused checks that a temporary refusal is retried and a final one is not.
// Both name the reason.
func surplusIsRefused(f *systemd.Fleet, token string, member *machine.Machine) {
	f.Helper()
	surplus := f.NewHost(token)
	surplus.Boot()
	surplus.WaitFor("etcd to be refused and tried again", "etcd.service", func() error {
		if systemd.EtcdProperty(surplus, "NRestarts") == "0" {
			return errors.New("no restart yet")
		}
		return nil
	})

	f.WaitStatusText(surplus, "is full: it has 3 members, the limit is")
	namesake := f.NewHost(token, "ELASTIC_ETCD_NAME="+member.Name)
	namesake.Boot()
	namesake.WaitFor("etcd to be refused", "etcd.service", func() error {
		return refused(namesake)
	})

	f.WaitStatusText(namesake, "has the name of this host")
	if state, restarts := systemd.EtcdProperty(namesake, "ActiveState"), systemd.EtcdProperty(namesake, "NRestarts"); state != "failed" || restarts != "0" {
		f.Fatalf("the host with a final failure is %s after %s restarts", state, restarts)
	}
}

// onEveryRoot runs a test on all roots.
func onEveryRoot(t *testing.T, test func(f *systemd.Fleet)) {
	t.Helper()
	systemd.OnRoots(t, systemd.Roots, test)
}

// TestSystemdVersions tests the wiring and a crash on systemd 247, 252, 257 and the
// newest.
func TestSystemdVersions(t *testing.T) {
	onEveryRoot(t, func(f *systemd.Fleet) {
		m := f.NewHost(f.NewToken(1))
		m.Boot()
		systemd.WaitActive(m)
		crash(f, m)
		m.Reboot()
		systemd.WaitActive(m)
		decisionsAreRecorded(f, m, "resume-unconfirmed")
	})
}

// TestSystemdBadConfiguration checks that etcd does not start with its defaults after a
// mistake in the configuration.
func TestSystemdBadConfiguration(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), badConfiguration)
}

func badConfiguration(f *systemd.Fleet) {
	m := f.NewHost(f.NewToken(1), "ELASTIC_ETCD_NAME: typo")
	m.Boot()
	m.WaitFor("etcd to be refused", "etcd.service", func() error {
		return refused(m)
	})
	f.WaitStatusText(m, "/etc/elastic-etcd/elastic-etcd.conf:9")
	m.WaitFor("the rest of the machine to boot", "multi-user.target", func() error {
		_, err := m.Try("systemctl", "is-active", "multi-user.target")
		return err
	})
}

// TestSystemdWrongUnit names a unit that does not exist. The real unit of etcd must not
// start with its defaults.
func TestSystemdWrongUnit(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := f.NewHost(f.NewToken(1), "ELASTIC_ETCD_UNIT=ectd.service")
		m.Boot()
		m.WaitFor("etcd to be refused", "etcd.service", func() error {
			return refused(m)
		})
		f.WaitStatusText(m, `unit "ectd.service" not found`)
		m.Shell("sed -i s/ectd/etcd/ " + systemd.ConfigFile + " && systemctl daemon-reload")
		f.StartEtcd(m)
	})
}

// refused returns an error unless the unit has failed for good.
func refused(m *machine.Machine) error {
	if state, status := systemd.EtcdProperty(m, "ActiveState"), systemd.EtcdProperty(m, "StatusText"); state != "failed" || !strings.HasPrefix(status, "refused (") {
		return fmt.Errorf("the unit is %s, with the status %q", state, status)
	}
	return nil
}

// TestSystemdApply runs apply by hand with different units.
func TestSystemdApply(t *testing.T) {
	onEveryRoot(t, func(f *systemd.Fleet) {
		m := f.Install()
		m.Boot()
		awkwardValuesArrive(f, m)
		sameBytesNoReload(f, m)
		environmentFileIsOutdone(f, m)
		flagsAreRefused(f, m)
	})
}

// runApply returns a command line that bootstraps a new cluster each time. It disables the history, because the host
// would otherwise notice that its earlier data is missing.
func runApply(f *systemd.Fleet, more ...string) []string {
	return append([]string{"elastic-etcd", "apply", "-discovery=" + f.NewToken(1), "-timeout=20s", "-dead-after=1s", "-history-dir=no"}, more...)
}

// awkwardValuesArrive checks that etcd gets unusual values unchanged.
func awkwardValuesArrive(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	name, dir := `50%h "x" \n $HOME 'ö' `+"`id`", `/var/lib/etcd/%n "d" $x \t`
	m.Run(runApply(f, "-name="+name, "-data-dir="+dir)...)
	m.Run("chown", "-R", "nobody", dir)
	m.Run("chmod", "755", "/var/lib/etcd")
	f.StartEtcd(m)
	environ := m.Shell("cat /proc/$(systemctl show -P MainPID etcd)/environ")
	for _, want := range []string{"ETCD_NAME=" + name, "ETCD_DATA_DIR=" + dir} {
		if !slices.Contains(strings.Split(environ, "\x00"), want) {
			f.Fatalf("%q is not in etcd's environment: %q", want, environ)
		}
	}
}

// sameBytesNoReload checks that a run without changes does not reload systemd.
func sameBytesNoReload(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	again := []string{"elastic-etcd", "apply", "-endpoints=http://127.0.0.1:1", "-timeout=20s", "-dead-after=1s"}
	m.Run(again...) // writes the drop-in for a resume
	before := reloads(m)
	m.Run(again...)
	if after := reloads(m); after != before {
		f.Fatalf("the number of reloads changed from %s to %s", before, after)
	}
}

// TestSystemdRateLimit exceeds the reload limit of systemd 253 and later. apply waits
// until a reload is possible.
func TestSystemdRateLimit(t *testing.T) {
	f := systemd.NewFleet(t, machine.Root(t, "trixie"))
	m := f.Install()
	m.Write("/etc/systemd/system.conf.d/limit.conf", "[Manager]\nReloadLimitIntervalSec=15s\nReloadLimitBurst=2\n", 0o644)
	m.Boot()
	apply := runApply(f, "-name=n", "-data-dir=/var/lib/etcd/limit")
	m.Shell("while systemctl daemon-reload; do :; done 2>/dev/null")
	out := m.Run(apply...)
	if !strings.Contains(out, "wrote") || !strings.Contains(systemd.EtcdProperty(m, "Environment"), "ETCD_NAME=n") {
		t.Fatalf("apply did not succeed: %s", out)
	}
}

func reloads(m *machine.Machine) string {
	return m.Shell("journalctl --sync; journalctl --no-pager -o cat _PID=1 | grep -c -i '^Reloading' || true")
}

// environmentFileIsOutdone checks that apply overrides an EnvironmentFile=. That takes
// precedence over Environment=, so apply adds a file that is read last.
func environmentFileIsOutdone(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	m.Shell("systemctl stop etcd; rm -r /run/systemd/system/etcd.service.d; printf 'ETCD_NAME=distribution\\nETCD_DISCOVERY=http://127.0.0.1:1/x\\n' >/etc/default/etcd; systemctl daemon-reload")
	out := m.Run(runApply(f, "-name=ours", "-data-dir=/var/lib/etcd/two")...)
	if !strings.Contains(out, "ETCD_NAME") {
		f.Fatalf("apply does not name the variable that it overrides: %s", out)
	}
	m.Run("chown", "-R", "nobody", "/var/lib/etcd/two")
	f.StartEtcd(m)
	environ := strings.Split(m.Shell("cat /proc/$(systemctl show -P MainPID etcd)/environ"), "\x00")
	if !slices.Contains(environ, "ETCD_NAME=ours") || slices.ContainsFunc(environ, func(e string) bool { return strings.HasPrefix(e, "ETCD_DISCOVERY=") }) {
		f.Fatalf("etcd's environment is %q", environ)
	}
}

// flagsAreRefused checks that apply refuses a command line with which etcd would drop the other members.
func flagsAreRefused(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	m.Shell("systemctl stop etcd; rm /etc/default/etcd; echo 'DAEMON_ARGS=\"--force-new-cluster\"' >/etc/default/etcd; systemctl daemon-reload")
	out, err := m.Try(runApply(f, "-name=ours", "-data-dir=/var/lib/etcd/three")...)
	if err == nil || !strings.Contains(out, "--force-new-cluster") || !strings.Contains(err.Error(), "exit status 78") {
		f.Fatalf("apply went on: %s, %v", out, err)
	}
	if _, err := m.Try("test", "-e", "/var/lib/etcd/three"); err == nil {
		f.Fatal("apply changed the data dir")
	}
}

// TestSystemdPatience lets an initial member wait for longer than the start timeout of its unit. systemd must not kill
// it.
func TestSystemdPatience(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(2)
	first, second := f.NewHost(token, "ELASTIC_ETCD_TIMEOUT=80s"), f.NewHost(token)
	first.Write("/etc/systemd/system/etcd.service.d/50-timeout.conf", "[Service]\nTimeoutStartSec=4s\n", 0o644)
	first.Boot()
	first.WaitFor("etcd's start to outlast its timeout", "etcd.service", func() error {
		age, err := first.Try("sh", "-c", "ps -o etimes= -C elastic-etcd")
		if err != nil {
			return err
		}
		if seconds := strings.TrimSpace(age); len(seconds) < 2 {
			return fmt.Errorf("the start has waited for only %s s", seconds)
		}
		return nil
	})

	if restarts := systemd.EtcdProperty(first, "NRestarts"); restarts != "0" {
		t.Fatalf("the unit was restarted %s times", restarts)
	}

	f.WaitStatusText(first, "waiting (founders-missing): 1 of 2 initial members registered")
	f.WaitStatusText(first, "s left; what to do: start the other initial members")
	second.Boot()
	systemd.WaitActive(first)
	systemd.WaitActive(second)
	if text := systemd.EtcdProperty(first, "StatusText"); text != "" {
		t.Fatalf("the started etcd has the status %q", text)
	}
}

// TestSystemdStandby runs a spare host that waits for a free slot. It joins when a member dies.
func TestSystemdStandby(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(3)
	hosts := f.Bootstrap(token, 3)
	spare := f.NewHost(token, "ELASTIC_ETCD_STANDBY=true")
	spare.Boot()
	f.WaitStatusText(spare, "is full: it has 3 members, the limit is")
	hosts[1].PowerOff()
	systemd.WaitActive(spare)
	f.WantMembers(spare, hosts[0], hosts[2], spare)
	if restarts := systemd.EtcdProperty(spare, "NRestarts"); restarts != "0" {
		t.Fatalf("the unit of the spare host was restarted %s times", restarts)
	}
}
