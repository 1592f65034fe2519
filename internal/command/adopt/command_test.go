package adopt

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/testenv/interrupt"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// testMachine is a testHost with its files, its systemd and check-config.
type testMachine struct {
	etcdunit.Manager
	t       *testing.T
	host    *testHost
	command Command
	secret  string // the content of --secret-file

	isWired bool
	timers  map[string]generator.State
	calls   []string
	failing string // the call that fails
}

// newMachine prepares adopt --yes --all.
func newMachine(t *testing.T) *testMachine {
	m := &testMachine{t: t, host: newHost(t), secret: secret.New().Reveal() + "\n"}
	m.timers = map[string]generator.State{maintainTimer: {Load: "loaded"}, snapshotTimer: {Load: "loaded"}}
	m.command = Command{Yes: true, All: true, Options: m.host.options, Checker: m}
	m.command.machine = machine{root: m.host.root, runningUnit: m.unit, namedUnit: m.unit, installer: m.installer, open: m.open}

	m.must(os.Chmod(m.host.root, 0o700))
	m.write("/usr/lib/systemd/system-generators/"+generator.Name, "")
	m.write("/given.secret", m.secret)
	return m
}

func (m *testMachine) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *testMachine) write(file, text string) {
	_, err := atomicfile.Write(m.host.root+file, []byte(text), 0o600)
	m.must(err)
}

// files returns the mode and the content of each file of the configuration.
func (m *testMachine) files() map[string]string {
	files := map[string]string{}
	paths, err := filepath.Glob(m.host.root + "/etc/elastic-etcd/*")
	m.must(err)
	for _, path := range paths {
		info, err := os.Stat(path)
		m.must(err)
		text, err := os.ReadFile(path)
		m.must(err)
		files[strings.TrimPrefix(path, m.host.root)] = fmt.Sprintf("%04o %s", info.Mode(), text)
	}
	return files
}

func (m *testMachine) adopt() (Report, error) {
	m.calls = nil
	c := m.command
	given := maps.Clone(m.host.given)
	if c.All && m.secret != "" {
		given["secret-file"] = m.host.root + "/given.secret"
		c.Options.Fleet.SecretFile = given["secret-file"]
	}
	c.ReadHost = func() conffile.Host { return conffile.ReadHost(c.root) }
	return c.run(m.t.Context(), given)
}

func (m *testMachine) mustAdopt() Report {
	m.t.Helper()
	report, err := m.adopt()
	m.must(err)
	return report
}

func (m *testMachine) adoptWithoutAll() {
	m.command.All = false
	m.mustAdopt()
	m.command.All = true
}

func (m *testMachine) call(name string) error {
	m.calls = append(m.calls, name)
	if name == m.failing {
		return exit.Refused(errors.New(name + " has failed"))
	}
	return interrupt.Point(name)
}

func (m *testMachine) unit(context.Context, string) (*etcdunit.Target, error) {
	root := m.host.root
	t := etcdunit.Of(generator.Unit{Name: "etcd.service", Loaded: true, Up: true, Wired: m.isWired, Command: []string{root + "/etcd"}, Environment: m.host.etcd})
	t.HostRoot = root
	t.CertsDir = membercerts.Dir(root + "/certs")
	t.Manager = m
	return t, nil
}

func (m *testMachine) installer(t *etcdunit.Target) confwrite.Host {
	return confwrite.Host{Root: m.host.root, Target: t, Reload: m.Reload, ReconnectAndReload: func() error { return m.call("reload again") }}
}

func (m *testMachine) open(settings.Settings) (observer, error) { return m.host, nil }

func (m *testMachine) CheckDraft(context.Context, *conffile.Config, *etcdunit.Target) ([]string, error) {
	return []string{"about the draft"}, m.call("check draft")
}

func (m *testMachine) CheckHost(context.Context) ([]string, error) {
	if m.command.All && !m.command.exists(confwrite.SecretPath) {
		return nil, errors.New("the secret is missing")
	}
	return []string{"about the host"}, m.call("check host")
}

func (m *testMachine) Settings(context.Context, *conffile.Config) (settings.Settings, error) {
	return settings.Settings{Policy: joiner.Policy{Name: "n1", DataDir: "/data", PeerURLs: m.host.cluster.Members[0].PeerURLs}}, nil
}

func (m *testMachine) Reload(context.Context) error {
	m.isWired = m.command.exists(confwrite.Path)
	return m.call("reload")
}

func (m *testMachine) State(_ context.Context, unit string) (generator.State, error) {
	return m.timers[unit], nil
}

func (m *testMachine) Enable(_ context.Context, units ...string) error {
	for _, unit := range units {
		m.timers[unit] = generator.State{Load: "loaded", File: "enabled"}
	}
	return m.call("enable")
}

func (m *testMachine) Start(_ context.Context, unit string) error {
	m.timers[unit] = generator.State{Load: "loaded", File: m.timers[unit].File, Active: "active", Sub: "waiting", NextElapse: time.Now()}
	return m.call("start " + unit)
}

func (m *testMachine) Unmounted(context.Context, string) (string, error) { return "", nil }

func (m *testMachine) DefaultEnvironment() (map[string]string, error) { return nil, nil }

func (m *testMachine) Close() {}

// To update the transcript, pass -rewrite.
func TestTranscript(t *testing.T) {
	m := newMachine(t)
	cas, err := secret.ParseFile("secret", []byte(m.secret))
	m.must(err)

	datadriven.RunTest(t, "testdata/adopt", func(_ *testing.T, d *datadriven.TestData) string {
		m.command.Yes = d.HasArg("yes")
		m.command.All = d.HasArg("all")

		var out strings.Builder
		out.WriteString(output.TextOf(m.mustAdopt()))
		fmt.Fprintf(&out, "calls: %s\nfiles: %s\n", strings.Join(m.calls, ", "), slices.Sorted(maps.Keys(m.files())))
		return strings.NewReplacer(cas.String(), "ID", "\n\n", "\n").Replace(out.String())
	})
}

func TestInstalledFiles(t *testing.T) {
	m := newMachine(t)

	report := m.mustAdopt()

	want := map[string]string{confwrite.Path: "0644 " + report.Text, confwrite.SecretPath: "0600 " + m.secret}
	if got := m.files(); !maps.Equal(got, want) {
		t.Errorf("files = %q, want %q", got, want)
	}

	if strings.Contains(report.Text, "given.secret") {
		t.Errorf("configuration = %q, want it to name only the copy of the secret", report.Text)
	}

	if !m.command.exists("/certs") {
		t.Error("the directory that maintain writes to is missing")
	}
}

func (m *testMachine) installGivenSecret() { m.write(confwrite.SecretPath, m.secret) }

func (m *testMachine) giveOthersAnotherSecret() {
	m.host.otherSecrets = map[joiner.ID][]string{2: {"other"}}
}

func TestFailedAdoptionLeavesTheHostUnchanged(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*testMachine)
		failing string
		code    int
		says    string
	}{
		"without root":               {prepare: func(m *testMachine) { m.command.uid = 1000 }, code: 78, says: "run it as root"},
		"a discovery token":          {prepare: func(m *testMachine) { m.host.given["discovery"] = "x" }, code: 2, says: "second cluster"},
		"no secret":                  {prepare: func(m *testMachine) { m.secret = "" }, code: 2, says: "pass --signing-secret-file"},
		"an invalid secret":          {prepare: func(m *testMachine) { m.write("/given.secret", "x") }, code: 2, says: "read the secret:"},
		"a damaged installed secret": {prepare: func(m *testMachine) { m.write(confwrite.SecretPath, "x") }, code: 78, says: "cannot be read"},
		"another installed secret":   {prepare: func(m *testMachine) { m.write(confwrite.SecretPath, secret.New().Reveal()) }, code: 78, says: "pass no secret"},
		"not the cluster's secret":   {prepare: (*testMachine).giveOthersAnotherSecret, code: 78, says: "different secrets"},
		"another configuration":      {prepare: func(m *testMachine) { m.write(confwrite.Path, "ELASTIC_ETCD_NAME=a\n") }, code: 78, says: "configuration already"},
		"etcd is down":               {prepare: func(m *testMachine) { m.host.disk.Running = false }, code: 78, says: "no etcd runs"},
		"a wrong draft":              {failing: "check draft", code: 78, says: "check draft has failed"},
		"a failed reload":            {failing: "reload", code: 78, says: "left unchanged"},
		"a failed check":             {failing: "check host", code: 78, says: "left unchanged"},
		"an installed secret stays":  {prepare: (*testMachine).installGivenSecret, failing: "check host", code: 78, says: "left unchanged"},
		"an earlier adoption stays":  {prepare: (*testMachine).adoptWithoutAll, failing: "check host", code: 78, says: "left unchanged"},
		"an adopted host with a mistake": {failing: "check host", code: 78, says: "check host has failed", prepare: func(m *testMachine) {
			m.adoptWithoutAll()
			m.command.All = false
		}},
		"an adopted host that runs apart": {code: 78, says: "cluster ID mismatch", prepare: func(m *testMachine) {
			m.adoptWithoutAll()
			m.host.etcd["ETCD_INITIAL_CLUSTER"] = "n4=http://10.0.0.4:2380"
			m.host.sightings = []joiner.Sighting{{Cluster: 8, Members: m.host.cluster.Members}}
		}},
		"other peer URLs": {code: 2, says: "the member of this host is at", prepare: func(m *testMachine) {
			m.host.etcd["ETCD_INITIAL_ADVERTISE_PEER_URLS"] = "http://10.0.0.1:2390"
			m.host.given["initial-advertise-peer-urls"] = "http://10.0.0.1:2390"
		}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			if c.prepare != nil {
				c.prepare(m)
			}

			m.failing = c.failing
			before := m.files()

			_, err := m.adopt()

			if exit.Code(err) != c.code {
				t.Errorf("exit status = %d, want %d", exit.Code(err), c.code)
			}

			if !strings.Contains(fmt.Sprint(err), c.says) {
				t.Errorf("error = %v, want %q", err, c.says)
			}

			if after := m.files(); !maps.Equal(after, before) {
				t.Errorf("files = %q, want %q", after, before)
			}

			if slices.Contains(m.calls, "enable") {
				t.Error("the timers were enabled")
			}
		})
	}
}

func TestAdoptionWarns(t *testing.T) {
	for want, prepare := range map[string]func(*testMachine){
		"cannot be enabled":        func(m *testMachine) { m.timers[snapshotTimer] = generator.State{Load: "masked"} },
		"its timer tries again":    func(m *testMachine) { m.failing = "start elastic-etcd-maintain.service" },
		"this member is a learner": func(m *testMachine) { m.host.cluster.Members[0].Learner = true },
		"different secrets": func(m *testMachine) {
			m.installGivenSecret()
			m.giveOthersAnotherSecret()
		},
		"every user can read the password": func(m *testMachine) {
			m.write("/password", "x")
			m.must(os.Chmod(m.host.root+"/password", 0o604))
			m.host.given["password-file"] = m.host.root + "/password"
		},
	} {
		t.Run(want, func(t *testing.T) {
			m := newMachine(t)
			prepare(m)

			if got := m.mustAdopt().Warnings; !strings.Contains(fmt.Sprint(got), want) {
				t.Errorf("warnings = %q, want %q", got, want)
			}
		})
	}
}

func TestTimersThatStayOffAreAnError(t *testing.T) {
	for _, failing := range []string{"enable", "start " + snapshotTimer} {
		m := newMachine(t)
		m.failing = failing

		if _, err := m.adopt(); !strings.Contains(fmt.Sprint(err), "the timers are off") {
			t.Errorf("error if %s fails = %v, want it to name the timers", failing, err)
		}
	}
}

func TestSecondRunAddsWhatIsMissing(t *testing.T) {
	for name, lose := range map[string]func(*testMachine){
		"the secret":       func(m *testMachine) { m.must(os.Remove(m.host.root + confwrite.SecretPath)) },
		"a stopped timer":  func(m *testMachine) { m.timers[snapshotTimer] = generator.State{Load: "loaded", File: "enabled"} },
		"a disabled timer": func(m *testMachine) { m.timers[snapshotTimer] = generator.State{Load: "loaded", Active: "active"} },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			m.mustAdopt()
			lose(m)

			if got := m.mustAdopt().State; got != Written {
				t.Errorf("state = %s, want %s", got, Written)
			}
		})
	}
}

func TestMissedReloadNeedsYes(t *testing.T) {
	for _, yes := range []bool{false, true} {
		m := newMachine(t)
		m.command.All = false
		m.mustAdopt()
		m.isWired = false
		m.command.Yes = yes

		m.mustAdopt()

		if m.isWired != yes {
			t.Errorf("with --yes=%t, reloaded = %t, want %[1]t", yes, m.isWired)
		}
	}
}

func TestAllKeepsTheOperatorsSettings(t *testing.T) {
	m := newMachine(t)
	m.installGivenSecret()
	m.secret = ""
	m.write(confwrite.Path, confwrite.Header(command)+"ELASTIC_ETCD_SNAPSHOT_EVERY=off\nELASTIC_ETCD_SECRET_FILE="+confwrite.SecretPath+"\n")
	m.must(os.Chmod(m.host.root+confwrite.Path, 0o644))
	before := m.files()

	m.mustAdopt()

	if after := m.files(); !maps.Equal(after, before) {
		t.Errorf("files = %q, want %q", after, before)
	}
}

func TestAllKeepsTheHistoryThatOtherHostsKeep(t *testing.T) {
	for retention, wantsCompaction := range map[string]bool{"": false, "0": false, "1h": true} {
		m := newMachine(t)
		m.host.reports = map[joiner.ID]clusterconf.Report{
			2: {Settings: map[clusterconf.Name]clusterconf.HostValue{clusterconf.CompactionRetention: {Value: retention}}},
		}

		m.mustAdopt()

		if file := m.files()[confwrite.Path]; strings.Contains(file, "AUTO_COMPACTION") != wantsCompaction {
			t.Errorf("beside a host with the retention %q, the file is:\n%s", retention, file)
		}
	}
}

func TestAllKeepsAConfigurationThatArrivesWhileItReadsTheSecret(t *testing.T) {
	m := newMachine(t)
	c := m.command
	c.Options.Fleet.SecretFile = m.host.root + "/given.secret"
	c.ReadHost = func() conffile.Host {
		defer m.write("/run/elastic-etcd/elastic-etcd.conf", "ELASTIC_ETCD_ENDPOINTS=http://10.0.0.1:2379\n")
		return conffile.ReadHost(c.root)
	}

	_, err := c.run(t.Context(), maps.Clone(m.host.given))

	if _, missing := os.Stat(m.host.root + confwrite.Path); missing == nil {
		t.Errorf("adopt has written %s (error: %v), want it not to hide the operator's file", confwrite.Path, err)
	}
}

func TestRetentionWarnings(t *testing.T) {
	for given, want := range map[string]int{
		"revision 10 auto": 1, "periodic 30s auto": 1, "revision 10 off": 0, "revision 10000 auto": 0, "periodic 10 auto": 0, "revision 0 auto": 0,
	} {
		words := strings.Fields(given)
		etcd := map[string]string{"auto-compaction-mode": words[0], "auto-compaction-retention": words[1]}
		got := retentionWarnings(func(flag string) string { return etcd[flag] }, environ.Vars{"ELASTIC_ETCD_SNAPSHOT_EVERY=" + words[2]})
		if len(got) != want {
			t.Errorf("%s: got %v", given, got)
		}
	}
}
