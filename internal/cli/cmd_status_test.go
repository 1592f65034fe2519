package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestStatusWithoutName: status needs no name, and without one it reads no default data
// dir.
func TestStatusWithoutName(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"looking.etcd", ".etcd", "member"} {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if code, stdout, stderr := elastic(t, nil, "status"); code != joiner.ExitNotConfigured || stdout != "" {
		t.Errorf("exit code %d, %q, %s", code, stdout, stderr)
	}
}

// A monitoring system would take the exit status 2 for critical, and reads only standard output.
func TestFailureOfANagiosCheckIsUnknown(t *testing.T) {
	for _, line := range []string{"status -o nagios", "status -o nagios --watch", "status -o nagios --no-such-flag"} {
		code, stdout, stderr := elastic(t, nil, strings.Fields(line)...)
		if code != 3 || !strings.HasPrefix(stdout, "ETCD UNKNOWN - ") || strings.Count(stdout, "\n") != 1 {
			t.Errorf("%s: exit code %d, %q, %s", line, code, stdout, stderr)
		}
	}
}
