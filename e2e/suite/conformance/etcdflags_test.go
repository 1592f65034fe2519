package conformance

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// helpFlag matches a flag in the output of etcd --help.
var helpFlag = regexp.MustCompile(`(?m)^\s+--?([a-z][A-Za-z0-9-]+)`)

// TestEtcdFlags checks that the flag list of elastic-etcd check-config contains all flags of each etcd version.
func TestEtcdFlags(t *testing.T) {
	slots.Parallel(t)
	file := repo.Path("generator/etcdflags.go")
	list, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	known := append(strings.Fields(string(list)), "help", "version")
	for _, version := range etcds.Versions() {
		binary, err := etcds.Binary(version)
		if err != nil {
			t.Fatal(err)
		}
		help, _ := exec.Command(binary, "--help").CombinedOutput() // etcd 2.3 exits with status 2
		flags := helpFlag.FindAllSubmatch(help, -1)
		if len(flags) < 30 {
			t.Errorf("etcd %s has only %d flags\n%s", version, len(flags), help)
		}
		for _, f := range flags {
			if !slices.Contains(known, string(f[1])) {
				t.Errorf("etcd %s has --%s: add it to %s", version, f[1], file)
			}
		}
	}
}
