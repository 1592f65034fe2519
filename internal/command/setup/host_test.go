package setup

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/config/unitcopy"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/testenv/interrupt"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	etcdUnit = "etcd.service"
	dataDir  = "/var/lib/etcd/default"
	markFile = "/var/lib/elastic-etcd/etcd.service.new"
	// founders are the initial members in unformedData. The host under test is the first.
	founders = "127.89.0.1,127.89.0.2,127.89.0.3"
)

// The data dirs of real servers.
const (
	packageData  = "testdata/package.tar.gz"
	usedData     = "testdata/used.tar.gz"
	unformedData = "testdata/unformed.tar.gz"
	memberData   = "../../adapter/datadir/testdata/3.5.35.tar.gz"
)

// testHost is a host whose files are real, below a temporary directory. It stands in for systemd and
// for the Checker.
type testHost struct {
	*testing.T
	others   rotation.Members        // the results of probing the ports of the other members
	seen     joiner.Observation      // the answers of the sources and the members
	offered  clusterconf.Inheritance // what the members have to pass on
	root     string
	secret   secret.CAs
	units    map[string]generator.State
	calls    []string // the changes that systemd was asked for
	hasUser  bool
	firewall testFirewall
	etcds    []string          // the services that run an etcd
	minor    int64             // the minor version of etcd 3
	etcdEnv  map[string]string // more variables of its unit
	command  string            // its ExecStart=, if that is not etcd itself
	program  string            // the path of elastic-etcd
	awaited  string            // why it has no address yet
	// before maps a call to a function that runs at the start of that call.
	before map[string]func()
	// draftErr and hostErr are the results of the checks before and after the file is written.
	draftErr, hostErr error
	replacesEtcd      bool             // as passed to the check after the file is written
	checked           *conffile.Config // the last draft
}

// newHost returns a host with the packages of etcd and elastic-etcd, whose units are disabled.
func newHost(t *testing.T) *testHost {
	disabled := generator.State{Load: "loaded", Active: "inactive", File: "disabled"}
	h := &testHost{T: t, minor: 5, root: t.TempDir(), secret: newSecret(t), units: map[string]generator.State{etcdUnit: disabled, timer: disabled, snapshotTimer: disabled}}
	h.must(os.Chmod(h.root, 0o755))
	h.write("/usr/lib/systemd/system-generators/"+generator.Name, "", 0o755)
	h.must(os.MkdirAll(h.root+filepath.Dir(confwrite.Path), 0o755))
	return h
}

func newSecret(t *testing.T) secret.CAs {
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}
	return secret.CAs{ca}
}

func (h *testHost) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *testHost) write(file, text string, mode fs.FileMode) {
	h.Helper()
	h.must(os.MkdirAll(filepath.Dir(h.root+file), 0o755))
	h.must(os.WriteFile(h.root+file, []byte(text), mode))
	h.must(os.Chmod(h.root+file, mode))
}

// read returns "" for a missing file.
func (h *testHost) read(file string) string {
	text, _ := os.ReadFile(h.root + file)
	return string(text)
}

func (h *testHost) has(pattern string) bool {
	found, _ := filepath.Glob(h.root + pattern)
	return len(found) > 0
}

// runsOn replaces the data dir with an archive, and gives etcd this ActiveState.
func (h *testHost) runsOn(archive, active string) {
	h.Helper()
	h.must(os.RemoveAll(h.root + dataDir + "/member"))
	f, err := os.Open(archive)
	h.must(err)
	defer f.Close()
	unzipped, err := gzip.NewReader(f)
	h.must(err)
	for files := tar.NewReader(unzipped); ; {
		header, err := files.Next()
		if err == io.EOF {
			break
		}
		h.must(err)
		content, err := io.ReadAll(files)
		h.must(err)
		if header.Typeflag == tar.TypeReg {
			h.write(filepath.Join(dataDir, header.Name), string(content), 0o600)
		}
	}

	h.change(etcdUnit, func(s *generator.State) { s.Active = active })
}

// request returns the setup request of an initial member.
func (h *testHost) request() Request {
	return Request{Flags: confwrite.Flags{"hosts": founders}, Secret: h.secret, New: true}
}

func (h *testHost) run(req Request) (Report, error) {
	h.calls = nil
	req.Before = conffile.ReadHost(h.root)
	r := &run{probePorts: h.ports, observe: h.observe, Request: req, check: checker{h}, systemd: h, firewall: &h.firewall, root: h.root}
	r.askMembers = func(context.Context, settings.Settings) (clusterconf.Inheritance, []advice.Warning) {
		return h.offered, nil
	}
	return r.setUp(h.Context())
}

func (h *testHost) observe(context.Context, settings.Settings) joiner.Observation { return h.seen }

// setUp runs setup, which must report exactly these actions.
func (h *testHost) setUp(req Request, want ...Action) Report {
	h.Helper()
	report, err := h.run(req)
	h.must(err)
	if got := actionsOf(report); fmt.Sprint(got) != fmt.Sprint(want) {
		h.Fatalf("setup reports %v, want %v", got, want)
	}
	return report
}

// setUpInitialMember sets a new host up as an initial member.
func (h *testHost) setUpInitialMember() {
	h.Helper()
	h.setUp(h.request(), InstallSecret, Write, AllowBootstrap, ScheduleSnapshots, Enable, Enable, Start, Start)
}

func actionsOf(r Report) (all []Action) {
	for _, c := range r.Changes {
		all = append(all, c.Action)
	}
	return all
}

func (h *testHost) wantCalls(want ...string) {
	h.Helper()
	if fmt.Sprintf("%q", h.calls) != fmt.Sprintf("%q", want) {
		h.Errorf("systemd got %q, want %q", h.calls, want)
	}
}

func (h *testHost) wantError(err error, code int, says string) {
	h.Helper()
	if err == nil || exit.Code(err) != code || !strings.Contains(err.Error(), says) {
		h.Errorf("got exit code %d: %v\nwant %d with %q", exit.Code(err), err, code, says)
	}
}

// state describes each file and unit of the host.
func (h *testHost) state() string {
	var b strings.Builder
	h.must(filepath.Walk(h.root, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			file := strings.TrimPrefix(path, h.root)
			fmt.Fprintf(&b, "%s %s %.4x\n", file, info.Mode(), sha256.Sum256([]byte(h.read(file))))
		}
		return err
	}))
	return b.String() + fmt.Sprint(h.units)
}

// leavesNoTrace runs setup, which must not change the host.
func (h *testHost) leavesNoTrace(req Request) (Report, error) {
	h.Helper()
	before := h.state()
	report, err := h.run(req)
	if after := h.state(); after != before {
		h.Errorf("the host was\n%s\nand is\n%s", before, after)
	}
	return report, err
}

func (h *testHost) change(unit string, edit func(*generator.State)) {
	state := h.units[unit]
	edit(&state)
	h.units[unit] = state
}

func (h *testHost) call(words ...string) {
	call := strings.Join(words, " ")
	if hook := h.before[call]; hook != nil {
		hook()
	}
	_ = interrupt.Point(call)
	h.calls = append(h.calls, call)
}

func (h *testHost) State(_ context.Context, unit string) (generator.State, error) {
	return h.units[unit], nil
}

func (h *testHost) mask(file string) {
	h.units[etcdUnit] = generator.State{Load: "masked", Active: "inactive", File: file}
}

func (h *testHost) SetMasked(_ context.Context, unit string, masked, runtime bool) error {
	switch {
	case masked && runtime:
		h.call("mask --runtime", unit)
		h.mask("masked-runtime")
	case masked:
		h.call("mask", unit)
		h.mask("masked")
	default:
		h.call("unmask", unit)
		h.change(unit, func(s *generator.State) { s.Load, s.File = "loaded", "disabled" })
	}
	return nil
}

func (h *testHost) Enable(_ context.Context, units ...string) error {
	for _, unit := range units {
		h.call("enable", unit)
		h.change(unit, func(s *generator.State) { s.File = "enabled" })
	}
	return nil
}

func (h *testHost) Disable(_ context.Context, units ...string) error {
	for _, unit := range units {
		h.call("disable", unit)
		h.change(unit, func(s *generator.State) { s.File = "disabled" })
	}
	return nil
}

func (h *testHost) Restart(_ context.Context, unit string) error {
	h.call("restart", unit)
	active := map[string]string{etcdUnit: "activating", timer: "active", snapshotTimer: "active", metricsTimer: "active"}[unit]
	h.change(unit, func(s *generator.State) { s.Active = active })
	return nil
}

func (h *testHost) StopAndWait(_ context.Context, unit string) error {
	h.call("stop", unit)
	h.change(unit, func(s *generator.State) { s.Active = "inactive" })
	return nil
}

func (h *testHost) Reload(context.Context) error {
	h.call("reload")
	for _, unit := range []string{timer, snapshotTimer} {
		if h.units[unit] == noUnit && h.has(unitcopy.Dir+"/"+unit) {
			h.units[unit] = generator.State{Load: "loaded", Active: "inactive", File: "disabled"}
		}
	}

	switch state := h.units[etcdUnit]; {
	case h.has(ownUnitFile) && state.Load == "not-found":
		h.units[etcdUnit] = generator.State{Load: "loaded", Active: "inactive", File: "disabled"}
	case !h.has(ownUnitFile) && h.has(etcdbin.Dir) && !h.has("/usr/bin/etcd"):
		h.units[etcdUnit] = noUnit
	}
	return nil
}

func (h *testHost) Host(ctx context.Context, unit string) (confwrite.Host, error) {
	env := map[string]string{"ETCD_DATA_DIR": h.root + dataDir}
	maps.Copy(env, h.etcdEnv)
	t := etcdunit.Of(generator.Unit{
		Name: unit, Loaded: true, Wired: h.has(confwrite.Path), Command: strings.Fields(cmp.Or(h.command, "/usr/bin/etcd")),
		Environment: env,
	})
	reload := func() error { return h.Reload(ctx) }
	return confwrite.Host{Root: h.root, Target: t, Program: h.program, Reload: h.Reload, ReconnectAndReload: reload}, nil
}

// checker is a Checker that knows only the flags hosts and data-dir.
type checker struct{ host *testHost }

func (c checker) Settings(ctx context.Context, draft *conffile.Config) (s settings.Settings, err error) {
	var list []string
	for _, host := range settings.SplitList(draft.Variables().Get(environ.OfFlag("hosts"))) {
		list = append(list, host+"=https://"+host+":2380")
	}

	s.Policy = joiner.Policy{Name: "n1", PeerURLs: []string{"https://127.89.0.1:2380"}, DataDir: c.host.root + dataDir, Size: len(list)}
	s.Policy.Group = environ.IsOn(draft.Variables().Get(environ.OfFlag("group")))
	if dir := draft.Variables().Get(environ.OfFlag("data-dir")); dir != "" {
		s.Policy.DataDir = dir
	}

	if s.PlaceholderReason = c.host.awaited; s.PlaceholderReason != "" {
		s.Policy.PeerURLs = []string{"https://0.0.0.0:2380"}
	}

	host, _ := c.host.Host(ctx, etcdUnit)
	s.EtcdConf = host.Target.Next().Etcd
	if c.host.command != "" {
		s.EtcdConf, _ = s.EtcdConf.With([]joiner.Setting{{Flag: "peer-cert-file", Value: "/var/lib/elastic-etcd/tls/member.pem"}})
	}

	s.CAs = draft.Secret.CAs
	if draft.Variables().Get(environ.OfFlag(signingFlag)) != "" {
		s.SecretMode = settings.SecretSigns
	}

	s.Etcd.Given, s.Etcd.Version.Version = true, joiner.Version{Major: 3, Minor: c.host.minor}
	static, err := discovery.NewStatic(strings.Join(list, ","), settings.DefaultClusterToken)
	s.Sources.Hints = append(s.Sources.Hints, static)
	return s, err
}

func (c checker) CheckDraft(_ context.Context, draft *conffile.Config, _ *etcdunit.Target) ([]string, error) {
	c.host.checked = draft
	return nil, c.host.draftErr
}

func (c checker) CheckAfterSetup(_ context.Context, replacesEtcd bool) ([]string, error) {
	c.host.replacesEtcd = replacesEtcd
	return nil, c.host.hostErr
}

// with returns the request with another value for a flag.
func (req Request) with(flag, value string) Request {
	req.Flags = maps.Clone(req.Flags)
	req.Flags[flag] = value
	return req
}

func (c checker) HostSettings(ctx context.Context) (settings.Settings, error) {
	return c.Settings(ctx, conffile.ReadHost(c.host.root).Config)
}
