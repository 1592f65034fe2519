package confload

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

const tokenVariable = "ETCD_INITIAL_CLUSTER_TOKEN"

// tokenWarning returns the warnings of a start that may bootstrap from --hosts.
func tokenWarning(t *testing.T, in Input, change func(*settings.Options)) string {
	t.Helper()
	in.Options, in.Root = defaults(), t.TempDir()
	o := &in.Options
	o.Fleet.Hosts, o.Fleet.Address, o.Given.Source = "127.0.0.1", "127.0.0.1", true
	o.DataDir, o.Given.DataDir = in.Root+"/data", true
	o.Sources.InitialClusterState = joiner.StateNew
	if change != nil {
		change(o)
	}

	s, err := Resolve(t.Context(), in, DryRun)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(s.Ignored, "\n")
}

func TestWhenEtcdsTokenIsIgnored(t *testing.T) {
	flag := func(token string) func(*settings.Options) {
		return func(o *settings.Options) { o.Sources.InitialClusterToken = token }
	}
	onlyJoins := func(o *settings.Options) { o.Sources.InitialClusterState = joiner.StateExisting }
	discovers := func(o *settings.Options) { onlyJoins(o); o.Sources.DiscoveryURL = "http://127.0.0.1:1/token" }
	for name, c := range map[string]struct {
		token  string
		change func(*settings.Options)
		want   string // "" for no warning
	}{
		"ignored":           {"blue", nil, " --initial-cluster-token=blue "},
		"with a space":      {"a b", nil, " --initial-cluster-token='a b' "},
		"another flag":      {"blue", flag("green"), `which is "green"`},
		"the same flag":     {"blue", flag("blue"), ""},
		"the sample's":      {"etcd-cluster", flag("green"), ""},
		"none":              {"", nil, ""},
		"no bootstrap":      {"blue", onlyJoins, ""},
		"a discovery token": {"blue", discovers, ""},
	} {
		for _, in := range []Input{
			{Unit: unitWith("INITIAL_CLUSTER_TOKEN=" + c.token)},
			{Unit: etcdunit.OfFile("").Next(), Env: []string{tokenVariable + "=" + c.token}},
		} {
			if got := tokenWarning(t, in, c.change); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("%s, in the unit %q: the warning is %q, want %q", name, in.Unit.Name, got, c.want)
			}
		}
	}
}

func TestTokenIsNamedBeforeSetupWritesThePermit(t *testing.T) {
	for _, getsPermit := range []bool{true, false} {
		in := Input{Unit: unitWith("INITIAL_CLUSTER_TOKEN=blue"), Config: &conffile.Config{GetsPermit: getsPermit}}
		got := tokenWarning(t, in, func(o *settings.Options) { o.Sources.InitialClusterState = joiner.StateExisting })
		if strings.Contains(got, "--initial-cluster-token=blue ") != getsPermit {
			t.Errorf("the warning is %q, want one: %t", got, getsPermit)
		}
	}
}

// TestTokenIsSeenAfterAStart has the unit as systemd reports it with the drop-in of a bootstrap, and with that of a
// resume.
func TestTokenIsSeenAfterAStart(t *testing.T) {
	const variable, etcd = tokenVariable + "=blue", "ExecStart=/usr/bin/etcd"
	for name, c := range map[string]struct {
		lines, envFile, yaml string
		isIgnored            bool
	}{
		"a variable":            {lines: etcd + "\nEnvironment=" + variable, isIgnored: true},
		"an environment file":   {lines: etcd, envFile: variable, isIgnored: true},
		"a flag":                {lines: etcd + " --initial-cluster-token blue", isIgnored: true},
		"a configuration file":  {lines: etcd, yaml: "initial-cluster-token: blue", isIgnored: true},
		"only the decision's":   {lines: etcd},
		"reset by the operator": {lines: etcd + "\nEnvironment=" + variable + "\nEnvironment="},
		"unset by the operator": {lines: etcd + "\nUnsetEnvironment=" + tokenVariable, envFile: variable},
	} {
		for _, hasResumed := range []bool{false, true} {
			dir := t.TempDir()
			write := func(name, text string) string {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o644); err != nil {
					t.Fatal(err)
				}
				return filepath.Join(dir, name)
			}

			u := generator.Unit{Name: "etcd.service", Loaded: true, Command: []string{"/usr/bin/etcd"}}
			u.File = write("etcd.service", "[Service]\n"+c.lines)
			u.EnvironmentFiles = []string{write("env", c.envFile)}
			u.Environment = map[string]string{tokenVariable: "former"}
			decision := "[Service]\nEnvironment=" + tokenVariable + "=former"
			u.DropIns = []string{write(generator.DropInName, decision), write(generator.CommandName, decision)}
			if hasResumed || strings.Contains(c.lines, "Unset") {
				u.Unset = []string{tokenVariable}
			}
			if c.yaml != "" {
				u.Environment["ETCD_CONFIG_FILE"] = write("etcd.yml", c.yaml)
			}

			got := tokenWarning(t, Input{Unit: etcdunit.Of(u).Next()}, nil)
			if strings.Contains(got, "--initial-cluster-token=blue ") != c.isIgnored || (got != "") != c.isIgnored {
				t.Errorf("%s (resumed: %t): the warning is %q, want one: %t", name, hasResumed, got, c.isIgnored)
			}
		}
	}
}
