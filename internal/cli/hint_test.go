package cli

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// TestHintInFile checks that on a configured host, a hint names the settings as they appear in the configuration file.
func TestHintInFile(t *testing.T) {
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

// TestHintFlagsExist checks that each flag that a rule may name in a hint is a flag of elastic-etcd, and has an
// environment variable.
func TestHintFlagsExist(t *testing.T) {
	source, err := os.ReadFile("../../joiner/hint.go")
	flags := regexp.MustCompile(`advice\.Flag = "(.*)"`).FindAllSubmatch(source, -1)
	if len(flags) == 0 {
		t.Fatalf("no flags are found: %v", err)
	}
	known := knownVariables()
	for _, flag := range flags {
		if name := environ.OfFlag(string(flag[1])); !slices.Contains(known, name) {
			t.Errorf("a hint names -%s, but there is no variable %s", flag[1], name)
		}
	}
}
