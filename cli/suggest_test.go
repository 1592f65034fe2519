package cli

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/environ"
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
