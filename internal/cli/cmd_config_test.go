package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func saveClusterSettings(t *testing.T, root string, values clusterconf.Values) {
	t.Helper()
	own := clusterconf.Copy{Cluster: 1, Generation: 1, Values: values}
	if err := statedir.ClusterSettingsOf(root, generator.DefaultUnit).Save(own, nil); err != nil {
		t.Fatal(err)
	}
}

// A name that its program does not read would be accepted, and have no effect.
func TestClusterSettingsAreVariables(t *testing.T) {
	known := slices.Concat(knownVariables(), generator.EtcdVariables(), []string{string(clusterconf.BucketCredentials)})
	for _, s := range clusterconf.Settings {
		if !slices.Contains(known, string(s.Name)) {
			t.Errorf("%s is not a variable", s.Name)
		}
	}
}

func TestWaitingHostFollowsTheClusterSettings(t *testing.T) {
	root := configuredHost(t, map[string]string{confFile: "ELASTIC_ETCD_HOSTS=10.0.0.1\n"})
	a := newApp(input{hostRoot: root, env: environ.Vars{"ELASTIC_ETCD_TIMEOUT=1h"}}, nil, nil)
	command := a.root()
	flags := command.Flags
	if err := setDefaults(flags); err != nil || readVariables(flags) != nil {
		t.Fatal(err)
	}

	for _, deadAfter := range []time.Duration{2 * time.Minute, 3 * time.Minute, time.Minute} {
		values := clusterconf.Values{clusterconf.Timeout: "10m"}
		if deadAfter != time.Minute {
			values[clusterconf.DeadAfter] = deadAfter.String()
		}
		saveClusterSettings(t, root, values)
		a.loader.expire()
		err := a.loader.useInUnit(a.loader.host().Config, command)
		if o := a.in.options; err != nil || o.DeadAfter != deadAfter || o.Timeout != time.Hour || o.Fleet.CertLifetime != 365*24*time.Hour {
			t.Errorf("with %v: %+v: %v", values, o, err)
		}
	}
}

func TestGeneratorReadsTheClusterSettings(t *testing.T) {
	for own, want := range map[string]string{"auto": "20000ms", "": "20000ms", "30s": "30000ms"} {
		root := configuredHost(t, map[string]string{
			confFile:                          "ELASTIC_ETCD_SNAPSHOT_EVERY=" + own + "\n",
			"proc/cmdline":                    "\n",
			"etc/systemd/system/etcd.service": "[Service]\nExecStart=/usr/bin/etcd\n",
		})
		saveClusterSettings(t, root, clusterconf.Values{clusterconf.SnapshotEvery: "20s"})
		out := t.TempDir()
		err := generator.Generate(generator.Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, out)
		timer, _ := os.ReadFile(filepath.Join(out, "elastic-etcd-frequent.timer.d/10-elastic-etcd-frequent.conf"))
		if err != nil || !strings.Contains(string(timer), want) {
			t.Errorf("with %q: %s: %v", own, timer, err)
		}
	}
}

func TestCompletionOfSettings(t *testing.T) {
	for typed, want := range map[string]string{
		"config set --yes ETCD_QU": "ETCD_QUOTA_BACKEND_BYTES=\t",
		"config set a=b quo":       "quota-backend-bytes=\t",
		"config unset bucket-":     "bucket-credentials\t",
	} {
		if got := help.Complete(blankApp().root(), strings.Fields(typed)); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("%q: %q", typed, got)
		}
	}
}

func TestConfigSaysWhatToDo(t *testing.T) {
	for args, says := range map[string]string{
		"config set ETCD_DATA_DIR=/data":            "belong in /etc/elastic-etcd/elastic-etcd.conf",
		"config set quota-backend-byte=8GB":         "did you mean quota-backend-bytes?",
		"config set quota-backend-bytes=":           "elastic-etcd config unset quota-backend-bytes",
		"config show -endpoints=http://127.0.0.1:1": "pass --secret-file",
	} {
		if code, _, stderr := elastic(t, nil, strings.Fields(args)...); code != exit.CodeUsage || !strings.Contains(stderr, says) {
			t.Errorf("%s: exit status %d: %s", args, code, stderr)
		}
	}
}
