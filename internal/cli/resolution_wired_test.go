package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/testenv/fakesystemd"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
	"github.com/sttts/elastic-etcd/joiner"
)

// The second part of testdata/resolution.txt crosses each way to wire apply with each state of etcd's unit, and with an
// edit of that unit. The real generator and the real apply bring each host into its state.

const (
	wiredFlags     = "--endpoints=http://127.0.0.1:1 --etcd-version=3.6.16"
	wiredVariables = "ELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:1\nELASTIC_ETCD_ETCD_VERSION=3.6.16\n"
	etcdUnitFile   = "/etc/systemd/system/etcd.service"
	etcdDefaults   = "/etc/default/etcd"
)

// wiring is one way to run apply before etcd.
type wiring struct {
	name         string
	line         string // of etcd's unit
	isConfigured bool
	hasDefaults  bool // etcd's variables are in an EnvironmentFile=, as in Debian's package

	apply  string               // the arguments
	runsIn string               // the unit that runs them, or "" for a shell
	during fakesystemd.SubState // of etcd's unit
}

func wirings() []wiring {
	const etcd, gate = generator.DefaultUnit, "apply --gate --promotes --unit=etcd.service"
	const hook, withFlags = "ExecStartPre=+/usr/bin/elastic-etcd ", "apply " + wiredFlags
	return []wiring{
		{name: "generator", isConfigured: true, apply: gate, runsIn: etcd, during: fakesystemd.Condition},
		{name: "generator with " + etcdDefaults, isConfigured: true, hasDefaults: true,
			apply: gate, runsIn: etcd, during: fakesystemd.Condition},
		{name: "hook", line: hook + withFlags, apply: withFlags, runsIn: etcd, during: fakesystemd.StartPre},
		{name: "script", line: "ExecStartPre=+/usr/bin/decide", apply: withFlags, runsIn: etcd, during: fakesystemd.StartPre},
		{name: "oneshot", line: "[Unit]\nRequires=elastic-etcd.service", isConfigured: true,
			apply: "apply --unit=etcd.service", runsIn: "elastic-etcd.service", during: fakesystemd.Dead},
		{name: "no wiring", apply: withFlags, during: fakesystemd.Dead},
	}
}

var unitEdits = []struct{ name, pattern, replacement string }{
	{name: "no edit"},
	{name: "another directory", pattern: "/var/lib/etcd", replacement: "/srv/etcd"},
	{name: "another name", pattern: "=n1", replacement: "=n2"},
	{name: "the directory's line deleted", pattern: ".*ETCD_DATA_DIR.*\n"},
}

const wiredRootEnv = "TEST_WIRED_ROOT"

// wiredResolutions returns the text of each host. The paths of a host with systemd are fixed, so a child process
// repeats TestResolution in a root directory of its own.
func wiredResolutions(t *testing.T) []string {
	root := t.TempDir()
	succeed(t, os.Mkdir(root+"/sample", 0o755))
	succeed(t, exec.Command("tar", "-xzf", sampleData, "-C", root+"/sample").Run())

	child := exec.Command(os.Args[0], "-test.run=^TestResolution$", "-test.timeout=5m")
	child.Env = []string{wiredRootEnv + "=" + root, "TMPDIR=" + t.TempDir()}
	if out, err := child.CombinedOutput(); err != nil {
		t.Fatalf("resolve the wired hosts: %v\n%s", err, out)
	}

	text, err := os.ReadFile(root + "/resolved")
	succeed(t, err)
	return strings.Split(string(text), "\x00")
}

// resolveWiredHosts is that child process.
func resolveWiredHosts(t *testing.T, root string) {
	succeed(t, syscall.Chroot(root))
	succeed(t, os.Chdir("/"))
	syscall.Umask(0o022)
	sysroot.Dir = ""
	succeed(t, os.MkdirAll("/proc/self", 0o755))
	succeed(t, os.Symlink("/usr/bin/elastic-etcd", "/proc/self/exe"))

	var hosts []string
	systemd := fakesystemd.Serve(t)
	for _, w := range wirings() {
		for _, state := range []string{"never started", "running", "stopped", "rebooted"} {
			for _, edit := range unitEdits {
				h := wiredHost{w, t, systemd}
				h.install()
				h.reach(state)
				h.edit(edit.pattern, edit.replacement)
				hosts = append(hosts, fmt.Sprintf("== %s, %s, %s\n%s", w.name, state, edit.name, h.resolveAll()))
			}
		}
	}

	succeed(t, os.WriteFile("/resolved", []byte(strings.Join(hosts, "\x00")), 0o644))
}

type wiredHost struct {
	wiring
	t       *testing.T
	systemd *fakesystemd.Systemd
}

func (h wiredHost) write(path, text string) {
	succeed(h.t, os.MkdirAll(filepath.Dir(path), 0o755))
	succeed(h.t, os.WriteFile(path, []byte(text), 0o755))
}

func (h wiredHost) install() {
	for _, dir := range []string{"/etc", "/var/lib", "/srv"} {
		succeed(h.t, os.RemoveAll(dir))
	}
	succeed(h.t, os.CopyFS("/var/lib/etcd", os.DirFS("/sample")))

	variables := "ETCD_NAME=n1\nETCD_DATA_DIR=/var/lib/etcd\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:2380"
	lines := "Environment=" + strings.ReplaceAll(variables, "\n", "\nEnvironment=")
	if h.hasDefaults {
		lines = "EnvironmentFile=" + etcdDefaults
	}

	h.write("/proc/cmdline", "")
	h.write("/usr/bin/elastic-etcd", "")
	h.write(etcdDefaults, variables+"\n")
	h.write(etcdUnitFile, "[Service]\nType=notify\nExecStart=/usr/bin/etcd\n"+lines+"\n"+h.line+"\n")
	h.write("/etc/systemd/system/elastic-etcd.service",
		"[Service]\nType=oneshot\nEnvironmentFile=/"+confFile+"\nExecStart=/usr/bin/elastic-etcd "+h.apply+"\n")
	if h.isConfigured {
		h.write("/"+confFile, wiredVariables)
	}
	h.boot()
}

func (h wiredHost) boot() {
	succeed(h.t, os.RemoveAll("/run"))
	succeed(h.t, os.MkdirAll(generator.RuntimeDir, 0o755))
	h.enter("", fakesystemd.Dead)
	if h.during == fakesystemd.Condition {
		succeed(h.t, generator.Generate(generator.Host{Binary: "/usr/bin/elastic-etcd"}, "/run/systemd/generator"))
	}
}

// enter moves this process into a unit, and sets the state of etcd's unit.
func (h wiredHost) enter(unit string, state fakesystemd.SubState) {
	h.write("/proc/self/cgroup", "0::/"+unit+"\n")
	h.systemd.Set(generator.DefaultUnit, state)
}

func (h wiredHost) reach(state string) {
	if state == "never started" {
		return
	}
	if code, log := h.start(); code != 0 {
		h.t.Fatalf("%s: the first start exits with %d, want 0:\n%s", h.name, code, log)
	}

	switch state {
	case "running":
		h.enter("", fakesystemd.Running)
	case "rebooted":
		h.boot()
	}
}

func (h wiredHost) environmentOf(unit string) map[string]string {
	m, err := generator.Connect(h.t.Context())
	succeed(h.t, err)
	defer m.Close()

	u, err := m.Unit(h.t.Context(), unit)
	succeed(h.t, err)
	return u.Process().Environ
}

func (h wiredHost) start() (code int, log string) {
	h.enter(h.runsIn, h.during)
	defer h.enter("", fakesystemd.Dead)

	var env []string
	for name, value := range h.environmentOf(h.runsIn) {
		env = append(env, name+"="+value)
	}

	ctx, interrupt := context.WithCancel(h.t.Context())
	defer interrupt()
	stderr := &logUntilWait{interrupt: interrupt}
	code = Run(ctx, strings.Fields("elastic-etcd "+h.apply), env, io.Discard, stderr)
	return code, stderr.text.String()
}

// logUntilWait interrupts a start that waits for its cluster.
type logUntilWait struct {
	text      strings.Builder
	interrupt func()
}

func (l *logUntilWait) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "step=wait") {
		l.interrupt()
	}
	return l.text.Write(line)
}

func (h wiredHost) edit(pattern, replacement string) {
	for _, file := range []string{etcdUnitFile, etcdDefaults} {
		text, err := os.ReadFile(file)
		succeed(h.t, err)
		h.write(file, regexp.MustCompile(pattern).ReplaceAllString(string(text), replacement))
	}
}

// resolveAll has one line for each role of a command. apply comes last, because it changes the host.
func (h wiredHost) resolveAll() string {
	var b strings.Builder
	add := func(command, result string) { fmt.Fprintf(&b, "%-13s%s\n", command, result) }

	add("status", h.as(func(r resolver) role { return r.asObserver(false) }, false))
	add("leave", h.as(func(r resolver) role { return r.asMember(r.in.options) }, false))
	add("restart", h.as(func(r resolver) role { return r.asMemberInUnit(nil) }, false))
	add("  predicts", h.as(func(r resolver) role { return r.asMemberInUnit(nil) }, true))
	add("repair", h.as(func(r resolver) role { return r.asNextStart() }, false))
	add("plan", h.plan())

	code, _ := h.start()
	env := h.environmentOf(generator.DefaultUnit)
	add("apply", fmt.Sprintf("exits with %d, and the unit has %s in %s", code, env["ETCD_NAME"], env["ETCD_DATA_DIR"]))
	return b.String()
}

// as returns the policy of a command with a role, or that of the next start which such a command predicts.
func (h wiredHost) as(roleOf func(resolver) role, predicts bool) string {
	var p joiner.Policy
	a := newApp(input{}, io.Discard, io.Discard)
	root := a.root()
	root.Command("leave").Action = a.loader.withWholeConfig(func(ctx context.Context, _ *cli.Command) error {
		opened, unit, disconnect, err := a.hosts.connect(ctx, roleOf(a.resolver))
		if err != nil {
			return err
		}
		defer disconnect()

		s := opened.Settings()
		if predicts {
			s, err = opened.NextStart(ctx, unit)
		}
		p = s.Policy
		return err
	})

	if err := root.Run(h.t.Context(), []string{"elastic-etcd", "leave", "--unit=etcd.service"}); err != nil {
		return "fails: " + err.Error()
	}
	return describePolicy(p)
}

func (h wiredHost) plan() string {
	var stdout strings.Builder
	code := Run(h.t.Context(), strings.Fields("elastic-etcd plan --unit=etcd.service -o json"), nil, &stdout, io.Discard)

	var report struct {
		Policy joiner.Policy
		Plans  []struct{ Reason string }
	}
	if err := json.Unmarshal([]byte(stdout.String()), &report); err != nil || len(report.Plans) == 0 {
		return fmt.Sprint("exits with ", code)
	}
	return describePolicy(report.Policy) + ": " + report.Plans[0].Reason
}

func describePolicy(p joiner.Policy) string {
	text := p.Name + " in " + p.DataDir
	if p.Endpoints {
		text += ", with the endpoints"
	}
	if p.Promotes {
		text += ", promoted"
	}
	return text
}
