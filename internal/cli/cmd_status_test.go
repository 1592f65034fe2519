package cli

import (
	"os"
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
