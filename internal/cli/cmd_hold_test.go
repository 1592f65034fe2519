package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestHoldIgnoresDeadAfter checks that hold accepts a -timeout shorter than -dead-after, because it never declares a
// member dead. The unit elastic-etcd-hold has a timeout of ten minutes, regardless of the host's -dead-after.
func TestHoldIgnoresDeadAfter(t *testing.T) {
	t.Parallel()
	var stdout, stderr bytes.Buffer
	args := []string{"elastic-etcd", "hold", "-config=no", "-history-dir=no", "-name=n1", "-data-dir=" + t.TempDir(), "-endpoints=http://127.0.0.1:1", "-timeout=100ms"}
	code := runIsolated(t.Context(), t, args, []string{"ELASTIC_ETCD_DEAD_AFTER=15m"}, &stdout, &stderr)
	if code != joiner.ExitNotNow || strings.Contains(stderr.String(), "dead-after") {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
}
