package unit

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// A fault keeps the hook from allowing a start. It is a script that the wiring's commands notice.
type fault struct{ name, script string }

var (
	noFault    = fault{"nothing", ""}
	notReached = fault{"the hook is not reached", "touch /etc/skip"}
	refusal    = fault{"the hook refuses", "echo FAULT=--no-such-flag >/etc/fault"}
	wait       = fault{"the hook waits", "echo FAULT=--secret-file=/etc/not-yet >/etc/fault"}
)

// wiring is one way to run the hook. In its texts, APPLY stands for the command.
type wiring struct {
	lines   string // of etcd's unit
	script  string // /etc/hook
	oneshot string // the section [Service] of join.service

	// obeys means that systemd sees a failure of the hook, so that etcd stays down even with data.
	obeys bool
	// isDirect means that no fault can skip the hook.
	isDirect bool
	// isHidden means that no file shows the hook, so only its first run makes it known.
	isHidden bool
	// instance is the unit, if that is an instance of a template.
	instance string
}

const (
	carelessScript = "test -e /etc/skip || APPLY\nchmod 700 /etc/hook"
	carefulScript  = "set -e\nif [ ! -e /etc/skip ]; then\n  APPLY\nfi"
	requiresJoin   = "[Unit]\nRequires=join.service\nAfter=join.service"
	// jail has all that etcd needs, and neither a shell nor elastic-etcd.
	jail = "User=\nBindReadOnlyPaths=/usr/bin/etcd\nBindPaths=/run/systemd/notify\n"
)

var wirings = map[string]wiring{
	"line":            {lines: "ExecStartPre=+APPLY", obeys: true, isDirect: true},
	"minus":           {lines: "ExecStartPre=-+APPLY", isDirect: true},
	"script":          {lines: "ExecStartPre=+/etc/hook", script: carelessScript},
	"set-e":           {lines: "ExecStartPre=+/etc/hook\nExecStartPre=/bin/true", script: carefulScript, obeys: true},
	"minus-script":    {lines: "ExecStartPre=-+/etc/hook", script: carefulScript},
	"condition":       {lines: "ExecCondition=+/etc/hook", script: carelessScript},
	"oneshot":         {lines: requiresJoin, oneshot: "ExecStart=/etc/hook", script: carelessScript},
	"wanted-oneshot":  {lines: "[Unit]\nWants=join.service\nAfter=join.service", oneshot: "ExecStart=APPLY", isDirect: true},
	"lasting-oneshot": {lines: requiresJoin, oneshot: "RemainAfterExit=yes\nExecStart=/etc/hook", script: carelessScript},
	"wanted-service": {lines: "[Unit]\nWants=join.service\nAfter=join.service", isDirect: true,
		oneshot: "Type=simple\nExecStartPre=APPLY\nExecStart=/bin/true"},
	"root-directory": {lines: jail + "RootDirectory=/srv/jail\nMountAPIVFS=yes\n" + requiresJoin,
		oneshot: "ExecStart=/etc/hook", script: carelessScript},
	"temporary-file-system": {lines: jail + "TemporaryFileSystem=/:ro\n" + requiresJoin,
		oneshot: "ExecStart=/etc/hook", script: carelessScript},
	"instance": {lines: "ExecStartPre=+/etc/hook", script: carefulScript, obeys: true, instance: "db@main"},
	"hidden": {lines: "ExecStartPre=+/etc/hook", isHidden: true,
		script: "test -e /etc/skip || $(cat /etc/command) $FAULT\ntrue"},
}

// TestSystemdNoStartWithoutDecision crosses the ways to wire a host with what can go wrong. The oracle is the rule:
// without data, etcd never runs unless the hook has allowed that start. With data, it serves unless systemd has seen
// the hook fail.
func TestSystemdNoStartWithoutDecision(t *testing.T) {
	slots.Parallel(t)
	for _, name := range slices.Sorted(maps.Keys(wirings)) {
		t.Run(name, func(t *testing.T) {
			f := systemd.NewFleet(t, "/")
			for _, hasGenerator := range []bool{false, true} {
				h := wirings[name].boot(f, hasGenerator)
				h.livesThroughFaults()
				h.Destroy()
			}
		})
	}
}

// wiredHost is the only member of a token. So once it has had data, its hook allows no start without.
type wiredHost struct {
	*machine.Machine
	wiring
	f            *systemd.Fleet
	hasGenerator bool
}

func (w wiring) boot(f *systemd.Fleet, hasGenerator bool) wiredHost {
	m := installBinaries(f)
	if hasGenerator {
		m.Link("/usr/bin/elastic-etcd", "/etc/systemd/system-generators/elastic-etcd-generator")
	}

	command := "/usr/bin/elastic-etcd apply --unit=" + w.unit() + " --dead-after=1s --timeout=3s --discovery=" + f.NewToken(1)
	fill := strings.NewReplacer("APPLY", command+" $FAULT").Replace
	const faults = "EnvironmentFile=-/etc/fault\n"
	m.Write("/etc/command", command, 0o644)
	m.Write("/etc/hook", "#!/bin/sh\n"+fill(w.script)+"\n", 0o700)
	m.Write("/etc/systemd/system/join.service", "[Service]\nType=oneshot\n"+faults+fill(w.oneshot)+"\n", 0o644)
	m.Write("/srv/jail/empty", "", 0o644)
	m.Write(w.file(), ownUnit(m, "Restart=on-failure", "RestartSec=1h",
		"Environment=ETCD_HEARTBEAT_INTERVAL=20 ETCD_ELECTION_TIMEOUT=100", faults+fill(w.lines)), 0o644)
	m.Boot()
	return wiredHost{m, w, f, hasGenerator}
}

func (w wiring) unit() string { return cmp.Or(w.instance, "db") }

func (w wiring) file() string {
	if w.instance != "" {
		return "/etc/systemd/system/db@.service"
	}
	return "/etc/systemd/system/" + hookedUnit
}

func (h wiredHost) livesThroughFaults() {
	faults := []fault{refusal, wait}
	if !h.isDirect {
		faults = append(faults, notReached)
	}

	// On a new host, only the generator can see a hook that has never run.
	if h.hasGenerator && !h.isDirect && !h.isHidden {
		h.wantDown(notReached)
	}
	for _, fault := range faults {
		h.wantDown(fault)
	}

	h.wantStart(noFault)
	h.f.WriteKey(h.Machine)
	for _, fault := range faults {
		if h.obeys && fault != notReached {
			continue
		}
		h.wantStart(fault)
		h.f.WantKey(h.Machine)
	}

	h.startsWithFullRun()

	// The last start was allowed, and its decision is still in /run. A oneshot that remains active is not run again.
	h.wantStart(noFault)
	h.Shell("systemctl stop " + h.unit() + " && rm -r /var/lib/db/member && touch /etc/skip")
	h.wantNoEtcd("the data is lost", h.tryStart())
	for _, fault := range append(faults, noFault) {
		h.wantDown(fault)
	}

	if h.hasGenerator && !h.isDirect {
		h.Reboot()
		h.wantDown(notReached)
	}
}

// startsWithFullRun has a changed setting, so that the start would need a reload, for which systemd lacks the space.
func (h wiredHost) startsWithFullRun() {
	h.wantStart(noFault)
	h.Shell("mount -o remount,size=64M /run && { cat /dev/zero >/run/filler || true; } && truncate -s -2M /run/filler")
	h.Shell("! systemctl daemon-reload")
	h.wantStart(fault{"/run is full", "echo FAULT=--auto-compaction=2h >/etc/fault"})
	h.f.WantKey(h.Machine)
	h.Shell("rm /run/filler")
}

func (h wiredHost) prepare(fault fault) {
	h.Shell("systemctl stop " + h.unit() + "; systemctl stop join || true; rm -f /etc/skip /etc/fault; " + fault.script)
}

func (h wiredHost) tryStart() error {
	_, err := h.Try("sh", "-c", "systemctl reset-failed; timeout 60 systemctl start "+h.unit())
	return err
}

func (h wiredHost) lastWords() string { return h.Run("journalctl", "--quiet", "--lines=40") }

func (h wiredHost) wantStart(fault fault) {
	h.f.Helper()
	h.prepare(fault)
	if err := h.tryStart(); err != nil {
		h.f.Fatalf("generator %t, %s: got %v, want a start\n%s", h.hasGenerator, fault.name, err, h.lastWords())
	}
	if restart := systemd.UnitProperty(h.Machine, h.unit(), "Restart"); restart == "no" {
		h.f.Errorf("generator %t, %s: etcd runs with Restart=no, want on-failure", h.hasGenerator, fault.name)
	}
}

func (h wiredHost) wantDown(fault fault) {
	h.f.Helper()
	h.prepare(fault)
	h.wantNoEtcd(fault.name, h.tryStart())
}

func (h wiredHost) wantNoEtcd(situation string, startErr error) {
	h.f.Helper()
	if _, err := h.Try("sh", "-c", "test ! -e /var/lib/db/member/snap/db"); err != nil || startErr == nil {
		h.f.Fatalf("generator %t, %s: etcd has started without data\n%s", h.hasGenerator, situation, h.lastWords())
	}
}

// TestSystemdNoStartWithoutDecisionThroughSudo replaces sudo with sudo-rs under a member, as an upgrade of Ubuntu does.
// All of etcd's settings are variables, which sudo-rs drops despite -E.
func TestSystemdNoStartWithoutDecisionThroughSudo(t *testing.T) {
	const sudo = "/usr/local/bin/sudo -E -u etcd /usr/bin/etcd"
	slots.Parallel(t)
	for name, command := range map[string]string{"line": sudo, "script": "/etc/start"} {
		t.Run(name, func(t *testing.T) {
			f := systemd.NewFleet(t, machine.Root(t, "trixie"))
			flags := "--cluster-size=2 --discovery=" + f.NewToken(1)
			boot := func(program string) *machine.Machine {
				m := installBinaries(f)
				m.Write("/etc/start", "#!/bin/sh\nexec "+sudo+"\n", 0o755)
				writeOwnUnit(m, "User=", "StateDirectory=", "WorkingDirectory=/var/lib/db", "NotifyAccess=all",
					"ExecStart=", "ExecStart="+command, hook(flags))
				m.Boot()
				m.Shell("useradd -r etcd && install -d -o etcd -m 700 /var/lib/db && ln -s " + program + " /usr/local/bin/sudo")
				return m
			}

			const start, noOtherData = "timeout 100 systemctl restart db", "! ls -d /var/lib/db/*.etcd"
			m := boot("/usr/bin/sudo")
			f.Shell(m, start, "0")
			f.WriteKey(m)
			m.Shell("test -x /usr/bin/sudo-rs && ln -sf /usr/bin/sudo-rs /usr/local/bin/sudo")
			joiner := boot("/usr/bin/sudo-rs")

			if name == "line" {
				f.Shell(m, start+" && "+noOtherData, "0")
				f.Shell(joiner, start, "0")
				wantVoters(f, m, 2)
				f.WantKey(joiner)
				return
			}

			f.Shell(m, "elastic-etcd restart --yes", "78", "sudo-rs")
			for _, host := range []*machine.Machine{joiner, m} {
				f.Shell(host, "! "+start+" && "+noOtherData, "0")
				f.Shell(host, "elastic-etcd check-config", "78", "sudo-rs", "User=")
			}
			editUnit(m, "s/^User=$/User=etcd/; s,=/etc/start,=/usr/bin/etcd,")
			f.Shell(m, start, "0")
			f.WantKey(m)
		})
	}
}

// TestSystemdBackstopDecidesForAFalseHook has a script that only resembles a hook, so the generator adds no apply.
func TestSystemdBackstopDecidesForAFalseHook(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	first := bootWithOwnUnit(f, hook("--discovery="+f.NewToken(1)))
	awaitState(first, "active")
	f.WriteKey(first)

	boot := func(isConfigured bool) *machine.Machine {
		m := f.Install()
		m.Write("/etc/prepare", "#!/bin/sh\nmkdir -p /var/log/elastic-etcd\nnetplan apply || true\n", 0o755)
		list := m.Name + "=http://" + m.Addr + ":2380"
		if isConfigured {
			list += "," + first.Name + "=http://" + first.Addr + ":2380"
			m.Write(systemd.ConfigFile, "ELASTIC_ETCD_UNIT=db\nELASTIC_ETCD_CLUSTER_SIZE=2\n", 0o644)
		}

		m.Write("/etc/etcd.yml", strings.NewReplacer("NAME", m.Name, "URL", "http://"+m.Addr, "LIST", list).Replace(
			"name: NAME\ndata-dir: /var/lib/db\ninitial-cluster: LIST\ninitial-cluster-state: new\n"+
				"listen-peer-urls: URL:2380\ninitial-advertise-peer-urls: URL:2380\nenable-grpc-gateway: true\n"+
				"listen-client-urls: URL:2379\nadvertise-client-urls: URL:2379\n"), 0o644)
		writeOwnUnit(m, "Environment=", "Environment=ETCD_CONFIG_FILE=/etc/etcd.yml", "ExecStartPre=+/etc/prepare")
		m.Boot()
		f.Shell(m, "timeout 100 systemctl start db || ! journalctl --quiet --identifier=elastic-etcd", "0")
		return m
	}

	joiner := boot(true)
	wantVoters(f, first, 2)
	f.WantKey(joiner)
	f.Shell(joiner, "test -e /var/lib/elastic-etcd/db.service.hook", "1")
	f.Shell(joiner, "echo 'log-level: warn' >>/etc/etcd.yml && systemctl restart db && cat /run/elastic-etcd/db.service.yml",
		"0", "log-level")

	// Nobody has configured this host, so its etcd bootstraps as it would without the package.
	f.WriteKey(boot(false))
}

// TestSystemdBackstopOutlivesItsHook leaves the drop-in behind, until the next boot.
func TestSystemdBackstopOutlivesItsHook(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	h := wirings["script"].boot(f, false)
	h.wantStart(noFault)
	f.WriteKey(h.Machine)

	h.Shell("mv /usr/bin/elastic-etcd /root")
	h.wantStart(notReached)
	f.WantKey(h.Machine)

	h.Shell("mv /root/elastic-etcd /usr/bin && systemctl stop db && rm -r /var/lib/db/member")
	editUnit(h.Machine, "/ExecStartPre/d")
	h.wantStart(noFault)
}

// TestSystemdPermitEndsWithItsStart has a start that fails after etcd has served. The oneshot is not run again.
func TestSystemdPermitEndsWithItsStart(t *testing.T) {
	w := wirings["lasting-oneshot"]
	w.lines = "ExecStartPost=/bin/false\n" + w.lines
	h := w.boot(systemd.NewFleet(t, "/"), false)
	h.Shell("! systemctl start db && systemctl stop db && ls /var/lib/db/member/wal/*.wal && rm -r /var/lib/db/member")
	h.wantNoEtcd("the permit is used", h.tryStart())
}

// TestSystemdScriptWithoutRootEndsTheStart lacks the prefix +, so apply cannot install the backstop. That is also the
// way before systemd 246.
func TestSystemdScriptWithoutRootEndsTheStart(t *testing.T) {
	h := wiring{lines: "ExecStartPre=/bin/sh -c 'APPLY; true'"}.boot(systemd.NewFleet(t, "/"), false)
	h.wantDown(noFault)
}

func TestSystemdScriptWithAMistypedUnit(t *testing.T) {
	h := wiring{lines: "ExecStartPre=+/etc/hook", script: "elastic-etcd apply --unit=bd\ntrue"}
	h.boot(systemd.NewFleet(t, "/"), false).wantDown(noFault)
}

// TestSystemdShellPrefix has a systemd that knows the prefix | for a command line of the user's shell.
func TestSystemdShellPrefix(t *testing.T) {
	f := systemd.NewFleet(t, machine.Root(t, "sid"))
	m := bootWithOwnUnit(f, "User=", "ExecStart=", "ExecStart=|exec /usr/bin/etcd", hook("--discovery="+f.NewToken(1)))
	awaitState(m, "active")
	if said := f.Shell(m, "elastic-etcd check-config; journalctl -q -t elastic-etcd", "0"); strings.Contains(said, "/bin/sh") ||
		strings.Contains(said, "unknown whether") {
		t.Errorf("got a complaint about the shell, want none: %s", said)
	}
}
