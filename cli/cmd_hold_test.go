package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestHoldIgnoresDeadAfter: hold declares no member dead, so -timeout may be shorter. The
// unit elastic-etcd-hold has ten minutes, whatever -dead-after a host has.
func TestHoldIgnoresDeadAfter(t *testing.T) {
	t.Parallel()
	var stdout, stderr bytes.Buffer
	args := []string{"elastic-etcd", "hold", "-config=no", "-history-dir=no", "-name=n1", "-data-dir=" + t.TempDir(), "-endpoints=http://127.0.0.1:1", "-timeout=100ms"}
	code := runIsolated(t.Context(), t, args, []string{"ELASTIC_ETCD_DEAD_AFTER=15m"}, &stdout, &stderr)
	if code != joiner.ExitNotNow || strings.Contains(stderr.String(), "dead-after") {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
}
