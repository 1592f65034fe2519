package cli

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/hostconf"
)

// TestTypoInEnvironment: a mistyped variable is named, also where nothing else is wrong.
// Variables of other programs, and those that a file of the host sets, are not.
func TestTypoInEnvironment(t *testing.T) {
	const says = "elastic-etcd: environment: ELASTIC_ETCD_DISCOVRY is not a variable of elastic-etcd: did you mean ELASTIC_ETCD_DISCOVERY?\n"
	env := environ.Vars{"ELASTIC_ETCD_DISCOVRY=http://127.0.0.1:1/x", "ELASTIC_ETCD_CHAOS_ROUNDS=3", "ETCD_NAM=x", "ELASTIC_ETCD_" + strings.Repeat("X", 1<<20) + "=x"}
	for _, line := range []string{"-name=a", "status", "plan -name=a", "explain testdata/removal.json"} {
		if _, _, stderr := onHost(t, t.TempDir(), env, line); strings.Count(stderr, "environment: ") != 1 || !strings.HasPrefix(stderr, says) {
			t.Errorf("%s: %.300s", line, stderr)
		}
	}
	root := configuredHost(t, map[string]string{"proc/cmdline": "", confFile: "ELASTIC_ETCD_DISCOVRY=http://127.0.0.1:1/x\n"})
	if _, _, stderr := onHost(t, root, env, "apply -name=a --root="+root); strings.Contains(stderr, "environment: ") || !strings.Contains(stderr, ":1: ELASTIC_ETCD_DISCOVRY") {
		t.Errorf("apply: %s", stderr)
	}
}

// TestHintInFile: on a configured host, a hint has the names of the settings in its file.
func TestHintInFile(t *testing.T) {
	for hint, want := range map[string]string{
		"to grow the cluster, pass -cluster-size": "to grow the cluster, pass -cluster-size (in /etc/elastic-etcd/elastic-etcd.conf: ELASTIC_ETCD_CLUSTER_SIZE)",
		"pass -discovery=URL, or -endpoints=URL":  "pass -discovery=URL, or -endpoints=URL (in /etc/elastic-etcd/elastic-etcd.conf: ELASTIC_ETCD_DISCOVERY, ELASTIC_ETCD_ENDPOINTS)",
		"run: elastic-etcd repair --yes":          "run: elastic-etcd repair --yes",
		"":                                        "",
	} {
		if got := hostconf.InFile(hint, variables()); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	for _, others := range []string{
		"run: etcdctl member add n4 --peer-urls=http://10.0.0.4:2380 --learner",
		"move the leadership (etcdctl --endpoints=http://10.0.0.1:2379 move-leader 2)",
		"run: etcd --name=n2 --data-dir=/var/lib/etcd --initial-cluster=n1=http://10.0.0.1:2380",
		`move the data away: mv -v "-name" old`,
	} {
		if got := hostconf.InFile(others, variables()); got != others {
			t.Errorf("a flag of another program counts as a setting: %s", got)
		}
	}
	for files, want := range map[string]bool{"": false, confFile: true} {
		root := configuredHost(t, map[string]string{"proc/cmdline": "", files + ".d/a.conf": "ELASTIC_ETCD_CLIENT_PORT=1\n"})
		for _, line := range []string{"plan -name=a -initial-advertise-peer-urls=http://127.0.0.1:1", "status -initial-advertise-peer-urls=http://127.0.0.1:1", "leave -name=a -initial-advertise-peer-urls=http://127.0.0.1:1"} {
			_, stdout, stderr := onHost(t, root, environ.Vars{"ELASTIC_ETCD_HISTORY_DIR=no"}, line)
			if got := strings.Contains(stdout+stderr, "elastic-etcd.conf: ELASTIC_ETCD_DISCOVERY, ELASTIC_ETCD_ENDPOINTS)"); got != want {
				t.Errorf("%s with %q: %s%s", line, files, stdout, stderr)
			}
		}
	}
}
