package discovery

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/child"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestDiscoveryServiceOpen checks for the warning of a service that lets the whole
// network create tokens. It runs in a new network namespace.
func TestDiscoveryServiceOpen(t *testing.T) {
	slots.Parallel(t)
	need.Namespaces(t, "a network of its own")
	lab := cluster.New(t)
	secret := lab.Dir() + "/secret"
	if err := os.WriteFile(secret, []byte("0123456789abcdef"), 0o600); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]bool{"--listen=0.0.0.0:0": true, "--listen=0.0.0.0:0 --new-token-file=" + secret: false} {
		if log := startedLog(t, lab, strings.Fields(args)); strings.Contains(log, " warning ") != want || strings.Contains(log, "every host that reaches") != want {
			t.Errorf("%s: %s", args, log)
		}
	}
}

// startedLog returns what a service logs until it serves.
func startedLog(t *testing.T, lab *cluster.Lab, args []string) (log string) {
	t.Helper()
	args = append([]string{"-n", lab.Binary(), "discovery", "serve", "--data=" + t.TempDir() + "/d.db"}, args...)
	cmd := exec.CommandContext(t.Context(), "unshare", args...)
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}

	child.Start(t, cmd)

	lines := bufio.NewScanner(stderr)
	for lines.Scan() && !strings.Contains(lines.Text(), "serving discovery") {
		log += lines.Text() + "\n"
	}

	if !strings.Contains(lines.Text(), "serving discovery") {
		t.Errorf("%s: the service does not start: %s", args, log)
	}

	_ = cmd.Process.Kill()
	_ = cmd.Wait() // always fails: killed
	return log
}
