package unit

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdConfiguration tries several configurations on one machine: none, a mistake
// and its correction, values that systemd, the generator and apply must read alike, and
// the kernel command line.
func TestSystemdConfiguration(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := f.Install()
		m.Boot()
		wantNoWiring(f, m)
		mistakeIsFixed(f, m)
		configuredValuesArrive(f, m)
		kernelBeatsFile(f, m)
	})
}

func wantNoWiring(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	if dropIns := systemd.EtcdProperty(m, "DropInPaths"); dropIns != "" {
		f.Fatalf("the unit has the drop-ins %s", dropIns)
	}
}

// mistakeIsFixed checks that a reload and a start are enough after a mistake is
// corrected.
func mistakeIsFixed(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	systemd.PutFile(m, systemd.ConfigFile, "ELASTIC_ETCD_NAME: typo\n")
	m.Run("systemctl", "daemon-reload")
	if _, err := m.Try("systemctl", "start", "etcd.service"); err == nil {
		f.Fatal("systemctl start reports no failure")
	}

	f.WaitStatusText(m, systemd.ConfigFile+":1")
	if pid := systemd.EtcdProperty(m, "MainPID"); pid != "0" {
		f.Fatalf("etcd runs with process ID %s", pid)
	}

	systemd.PutFile(m, systemd.ConfigFile, "ELASTIC_ETCD_DISCOVERY="+f.NewToken(1)+"\nELASTIC_ETCD_DEAD_AFTER=1s\n")
	m.Run("systemctl", "daemon-reload")
	f.StartEtcd(m)
	f.WantEnviron(m, "etcd.service", "ETCD_NAME="+m.Name, "ETCD_INITIAL_CLUSTER_STATE=new")
}

// stopAndForget lets the next start use another data dir.
func stopAndForget(m *machine.Machine) {
	m.Shell("systemctl stop etcd.service && rm /var/lib/elastic-etcd/history/starts/etcd.service.json")
}

// configuredValuesArrive checks that etcd gets unusual values unchanged. apply also
// reads them, for the data dir.
func configuredValuesArrive(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	stopAndForget(m)
	systemd.PutFile(m, systemd.ConfigFile, "ELASTIC_ETCD_DISCOVERY="+f.NewToken(1)+"\nELASTIC_ETCD_DEAD_AFTER=1s\n"+
		`ELASTIC_ETCD_NAME="50%h \"x\" \\n \$HOME 'ö' `+"\\`id\\`\"\n"+
		`ETCD_DATA_DIR="/var/lib/etcd/%n \"d\" \$x \\t"`+"\n")
	m.Run("systemctl", "daemon-reload")
	f.StartEtcd(m)
	f.WantEnviron(m, "etcd.service", `ETCD_NAME=50%h "x" \n $HOME 'ö' `+"`id`", `ETCD_DATA_DIR=/var/lib/etcd/%n "d" $x \t`)
	m.Run("test", "-d", `/var/lib/etcd/%n "d" $x \t/member/wal`)
}

// kernelBeatsFile checks that settings on the kernel command line take precedence. It
// gives the machine its own command line.
func kernelBeatsFile(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	stopAndForget(m)
	systemd.PutFile(m, "/run/cmdline", "ro elastic_etcd.name=kernel elastic-etcd.data_dir=/var/lib/etcd/kernel elastic_etcd.discovery="+f.NewToken(1)+"\n")
	m.Shell("mount --bind /run/cmdline /proc/cmdline && systemctl daemon-reload")
	// etcd's unit sets ETCD_DATA_DIR in a file. The command line must take precedence.
	f.StartEtcd(m)
	f.WantEnviron(m, "etcd.service", "ETCD_NAME=kernel", "ETCD_DATA_DIR=/var/lib/etcd/kernel")
	m.Shell("systemctl stop etcd; rm -r /run/systemd/system/etcd.service.d; echo elastic_etcd=no >/run/cmdline; systemctl daemon-reload")
	wantNoWiring(f, m)
}

// TestSystemdOverride uses a drop-in of systemctl edit to set a variable that the decision also sets. That drop-in is
// read after the one of elastic-etcd, but the decision must take precedence.
func TestSystemdOverride(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := f.NewHost(f.NewToken(1))
		m.Write("/etc/systemd/system/etcd.service.d/override.conf", "[Service]\nEnvironment=ETCD_INITIAL_CLUSTER_STATE=existing\n", 0o644)
		m.Boot()
		systemd.WaitActive(m)
		f.WantEnviron(m, "etcd.service", "ETCD_INITIAL_CLUSTER_STATE=new")
	})
}

// TestSystemdNoStorm checks that a temporary failure is retried every five seconds and
// a final one never, even if the unit restarts always and immediately.
func TestSystemdNoStorm(t *testing.T) {
	onEveryRoot(t, func(f *systemd.Fleet) {
		hasty := strings.Replace(systemd.EtcdUnit, "Restart=on-abnormal", "Restart=always\nRestartSec=10ms", 1)
		// No member answers at this endpoint, and the host has no data.
		unreachable := []string{"ELASTIC_ETCD_DISCOVERY=", "ELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:1", "ELASTIC_ETCD_TIMEOUT=100ms", "ELASTIC_ETCD_DEAD_AFTER=50ms"}
		final, retried := f.NewHost("", unreachable...), f.NewHost("", unreachable...)
		final.Write("/etc/systemd/system/etcd.service", hasty, 0o644)
		final.Write("/etc/default/etcd", "DAEMON_ARGS=--force-new-cluster\n", 0o644)
		retried.Write("/etc/systemd/system/etcd.service", hasty, 0o644)
		final.Boot()
		final.WaitFor("etcd to be refused", "etcd.service", func() error { return refused(final) })
		retried.Boot()
		triesAreSpaced(f, retried, 3)
		// By now the other host would have restarted often.
		if state, restarts := systemd.EtcdProperty(final, "ActiveState"), systemd.EtcdProperty(final, "NRestarts"); state != "failed" || restarts != "0" {
			f.Fatalf("the unit with a final failure is %s after %s restarts", state, restarts)
		}

		f.WaitStatusText(final, "--force-new-cluster")
	})
}

// TestSystemdUnnamed starts two initial members that get their host names late, as with DHCP. While both are called
// localhost, neither registers.
func TestSystemdUnnamed(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(2)
	hosts := []*machine.Machine{f.Install(), f.Install()}
	for _, m := range hosts {
		m.Boot() // gets its name
		m.PowerOff()
		m.Write("/etc/hostname", "localhost\n", 0o644)
		f.Enable(m, token)
		m.Boot()
	}

	for _, m := range hosts {
		triesAreSpaced(f, m, 2)
		f.WaitStatusText(m, `this host is called "localhost"`)
		m.Run("hostname", m.Name)
	}

	for _, m := range hosts {
		systemd.WaitActive(m)
	}

	f.WantMembers(hosts[0], hosts...)
}

// triesAreSpaced waits for n attempts and checks the time between them.
func triesAreSpaced(f *systemd.Fleet, m *machine.Machine, n int) {
	f.Helper()
	var times []time.Time
	m.WaitFor(fmt.Sprintf("%d tries", n), "etcd.service", func() error {
		if times = decisions(m, "75"); len(times) < n {
			return fmt.Errorf("%d so far", len(times))
		}
		return nil
	})

	// RestartSec= is the time between the end of one attempt and the start of the next.
	for i, at := range times[1:] {
		if pause := at.Sub(times[i]); pause < 4900*time.Millisecond {
			f.Fatalf("an attempt started %s after the previous one", pause)
		}
	}
}

// decisions returns the times of the decisions in the journal with this exit code.
func decisions(m *machine.Machine, exit string) []time.Time {
	out, _ := m.Try("journalctl", "--no-pager", "-o", "json", "MESSAGE_ID=5f2a6c31d0b94e0c8a3c7e914d2f6b08", "ELASTIC_ETCD_EXIT="+exit)
	var times []time.Time
	for line := range strings.SplitSeq(out, "\n") {
		var record struct {
			At string `json:"_SOURCE_REALTIME_TIMESTAMP"` // when the message was sent
		}
		if json.Unmarshal([]byte(line), &record) != nil {
			continue // a message of journalctl itself
		}
		if at, err := strconv.ParseInt(record.At, 10, 64); err == nil {
			times = append(times, time.UnixMicro(at))
		}
	}

	return times
}

// TestSystemdDisturbed reloads and re-executes systemd while an initial member waits. Its decision must still take
// effect.
func TestSystemdDisturbed(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		token := f.NewToken(2)
		first, second := f.NewHost(token, "ELASTIC_ETCD_TIMEOUT=80s"), f.NewHost(token)
		first.Boot()
		f.WaitStatusText(first, "1 of 2 initial members registered")
		first.Run("systemctl", "daemon-reload")
		first.Run("systemctl", "daemon-reexec")
		first.Run("systemctl", "daemon-reload")
		second.Boot()
		systemd.WaitActive(second)
		systemd.WaitActive(first)
		f.WantEnviron(first, "etcd.service", "ETCD_INITIAL_CLUSTER_STATE=new")
		if restarts := systemd.EtcdProperty(first, "NRestarts"); restarts != "0" {
			f.Fatalf("the unit was restarted %s times", restarts)
		}
	})
}

// TestSystemdRemovedMember removes a member. Its etcd exits with 0, which is not a
// failure. The next start archives the data and joins again. The unit has User=, and
// the host cannot write to /usr.
func TestSystemdRemovedMember(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	token := f.NewToken(3)
	hosts := []*machine.Machine{f.NewHost(token), f.NewHost(token), f.NewHost(token)}
	for _, h := range hosts {
		h.Boot()
		h.Shell("mount --bind /usr /usr && mount -o remount,bind,ro /usr && ! touch /usr/bin/x 2>/dev/null")
	}

	for _, h := range hosts {
		systemd.WaitActive(h)
	}

	gone := hosts[2]
	removeMember(f, hosts[0], gone.Name)
	gone.WaitFor("the removed etcd to exit", "etcd.service", func() error {
		if state := systemd.EtcdProperty(gone, "ActiveState"); state != "inactive" {
			return errors.New("the unit is " + state)
		}
		return nil
	})

	f.WantMembers(hosts[0], hosts[0], hosts[1])
	f.StartEtcd(gone)
	f.WantMembers(hosts[0], hosts...)
	owner := strings.Fields(gone.Shell("cd /var/lib/etcd/default && stat -c %U . member member.removed-*"))
	if !slices.Equal(owner, []string{"nobody", "nobody", "nobody"}) {
		t.Fatalf("the data and its archive belong to %q", owner)
	}
}

// removeMember removes a member by name. Some builds of etcd put spaces into JSON.
func removeMember(f *systemd.Fleet, m *machine.Machine, name string) {
	f.Helper()
	id := regexp.MustCompile(`"ID":"([0-9]+)", ?"name":"` + name + `"`)
	// etcd rejects the removal until all members have been connected for five seconds.
	m.WaitFor("the removal of "+name, "etcd.service", func() error {
		list, err := systemd.PostToGateway(m, "/v3/cluster/member/list", "{}")
		if err != nil {
			return err
		}

		found := id.FindStringSubmatch(list)
		if found == nil {
			return errors.New("the member is not listed: " + list)
		}

		out, err := systemd.PostToGateway(m, "/v3/cluster/member/remove", `{"ID":"`+found[1]+`"}`)
		if err == nil && !strings.Contains(out, " 200 OK") {
			err = errors.New(out)
		}

		return err
	})
}

// TestSystemdEarly runs apply before D-Bus is available. It uses the private socket of
// systemd.
func TestSystemdEarly(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := f.NewHost(f.NewToken(1))
		m.Boot()
		systemd.WaitActive(m)
		systemd.PutFile(m, "/etc/systemd/system/early.service", `[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
EnvironmentFile=/etc/elastic-etcd/elastic-etcd.conf
ExecStartPre=/bin/sh -c '! test -e /run/dbus/system_bus_socket'
ExecStart=/usr/bin/elastic-etcd apply
`)
		m.Shell("mkdir -p /etc/systemd/system/sysinit.target.wants && ln -s ../early.service /etc/systemd/system/sysinit.target.wants/")
		m.Reboot()
		systemd.WaitActive(m)
		if result := m.Run("systemctl", "show", "-p", "Result", "-p", "ExecMainCode", "-p", "ExecMainStatus", "early.service"); result != "Result=success\nExecMainCode=1\nExecMainStatus=0\n" {
			f.Fatalf("before the bus: %s\n%s", result, m.Run("journalctl", "--no-pager", "-u", "early.service"))
		}

		if said := m.Run("journalctl", "--no-pager", "-o", "cat", "-u", "early.service"); !strings.Contains(said, "wrote /run/systemd/system/etcd.service.d/99-elastic-etcd.conf") {
			f.Fatalf("before the bus, apply wrote no drop-in: %s", said)
		}

		f.WantEnviron(m, "etcd.service", "ETCD_INITIAL_CLUSTER_STATE=existing")
	})
}

// TestSystemdTemplate configures one instance of a template unit. The other instance
// must not change.
func TestSystemdTemplate(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	m := f.Install()
	unit := strings.ReplaceAll(systemd.EtcdUnit, "/var/lib/etcd/default", "/var/lib/etcd/%i")
	m.Write("/etc/systemd/system/etcd@.service", unit, 0o644)
	m.Write(systemd.ConfigFile, "ELASTIC_ETCD_UNIT=etcd@one.service\nELASTIC_ETCD_NAME=one\nELASTIC_ETCD_DISCOVERY="+f.NewToken(1)+"\n", 0o644)
	m.Boot()
	m.Run("systemctl", "start", "etcd@one.service")
	f.WantEnviron(m, "etcd@one.service", "ETCD_NAME=one", "ETCD_DATA_DIR=/var/lib/etcd/one", "ETCD_INITIAL_CLUSTER_STATE=new")
	if dropIns := strings.TrimSpace(m.Run("systemctl", "show", "-P", "DropInPaths", "etcd@two.service")); dropIns != "" {
		t.Fatalf("the other instance has %s", dropIns)
	}
}

// TestSystemdStop stops and restarts a host that waits for other initial members or for a free slot.
func TestSystemdStop(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		token := f.NewToken(2)
		first, second := f.NewHost(token, "ELASTIC_ETCD_TIMEOUT=80s"), f.NewHost(token)
		first.Boot()
		stops(f, first, "1 of 2 initial members registered")
		first.Run("systemctl", "start", "--no-block", "etcd.service")
		restarts(f, first, "1 of 2 initial members registered")
		second.Boot()
		systemd.WaitActive(second)
		systemd.WaitActive(first)
		f.WantEnviron(first, "etcd.service", "ETCD_INITIAL_CLUSTER_STATE=new")
		f.WantMembers(first, first, second)

		spare := f.NewHost(token, "ELASTIC_ETCD_STANDBY=true")
		spare.Boot()
		restarts(f, spare, "is full")
		stops(f, spare, "is full")
	})
}

// TestSystemdCrash crashes elastic-etcd while it makes the decision, as a bug could. systemd must try again.
func TestSystemdCrash(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := f.NewHost(f.NewToken(2), "ELASTIC_ETCD_TIMEOUT=80s")
		m.Boot()
		m.Shell("kill -QUIT " + waits(f, m, "1 of 2 initial members registered"))
		m.WaitFor("another try", "etcd.service", func() error {
			if restarts := systemd.EtcdProperty(m, "NRestarts"); restarts != "1" {
				return fmt.Errorf("%s restarts, the unit is %s", restarts, systemd.EtcdProperty(m, "ActiveState"))
			}
			return nil
		})
		waits(f, m, "1 of 2 initial members registered")
	})
}

// TestSystemdStopOneshot is like TestSystemdStop, but with contrib's elastic-etcd.service.
func TestSystemdStopOneshot(t *testing.T) {
	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		f.Oneshot = true
		m := f.NewHost(f.NewToken(2))
		m.Boot()
		of := func(property string) string {
			return strings.TrimSpace(m.Run("systemctl", "show", "-P", property, "elastic-etcd.service"))
		}

		m.WaitFor("the decision to wait", "elastic-etcd.service", func() error {
			if text := of("StatusText"); !strings.Contains(text, "1 of 2 initial members registered") {
				return fmt.Errorf("the status text is %q", text)
			}
			return nil
		})

		m.Run("timeout", "20", "systemctl", "stop", "elastic-etcd.service")
		if state := of("ActiveState") + " " + of("Result"); state != "inactive success" {
			t.Fatalf("after a stop, elastic-etcd.service is %s\n%s", state, m.Run("journalctl", "--no-pager", "-u", "elastic-etcd.service"))
		}

		if state := systemd.EtcdProperty(m, "ActiveState"); state != "inactive" {
			t.Fatalf("after a stop of elastic-etcd.service, etcd.service is %s", state)
		}

		f.WantNoEtcd(m)
	})
}

// waits waits until the start of etcd waits for this reason, and returns the process
// ID.
func waits(f *systemd.Fleet, m *machine.Machine, reason string) (pid string) {
	f.Helper()
	m.WaitFor("etcd's start to wait", "etcd.service", func() error {
		text := systemd.EtcdProperty(m, "StatusText")
		if pid = systemd.EtcdProperty(m, "ControlPID"); pid == "0" || !strings.Contains(text, reason) {
			return fmt.Errorf("process %s has the status text %q", pid, text)
		}
		return nil
	})
	return pid
}

// stops checks that a stopped unit is inactive, without a failure or a planned restart.
// A unit that waits for RestartSec= would be "activating".
func stops(f *systemd.Fleet, m *machine.Machine, reason string) {
	f.Helper()
	waits(f, m, reason)
	m.Run("timeout", "20", "systemctl", "stop", "etcd.service")
	for property, want := range map[string]string{"ActiveState": "inactive", "SubState": "dead", "Result": "success", "NRestarts": "0", "Job": ""} {
		if got := systemd.EtcdProperty(m, property); got != want {
			f.Fatalf("after a stop, %s is %q\n%s", property, got, m.Run("journalctl", "--no-pager", "-u", "etcd.service"))
		}
	}
	f.WantNoEtcd(m)
}

// restarts checks that a restart by hand starts a new process at once, without the
// delay of a failed unit.
func restarts(f *systemd.Fleet, m *machine.Machine, reason string) {
	f.Helper()
	before := waits(f, m, reason)
	m.Run("systemctl", "restart", "--no-block", "etcd.service")
	m.WaitFor("another process to wait", "etcd.service", func() error {
		if pid := systemd.EtcdProperty(m, "ControlPID"); pid == "0" || pid == before {
			return fmt.Errorf("the process ID is %s", pid)
		}
		return nil
	})

	waits(f, m, reason)
	if restarts := systemd.EtcdProperty(m, "NRestarts"); restarts != "0" {
		f.Fatalf("after a restart by hand, NRestarts is %s", restarts)
	}

	f.WantNoEtcd(m)
}
