package setup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
)

func TestDescribeMetrics(t *testing.T) {
	for process, want := range map[string]string{
		"prometheus-node": "node_exporter serves them if it has --collector.textfile.directory=/m",
		"prometheus":      "No node_exporter runs on this host",
	} {
		r := run{Flags: confwrite.Flags{"metrics-dir": "/m"}, root: t.TempDir()}
		dir := r.path("/proc/7")
		err := errors.Join(os.MkdirAll(dir, 0o700),
			os.WriteFile(filepath.Join(dir, "comm"), []byte(process+"\n"), 0o600))
		if err != nil {
			t.Fatal(err)
		}
		if got := r.describeMetrics(); !strings.Contains(got, want) {
			t.Errorf("beside %s, describeMetrics() = %q, want %q", process, got, want)
		}
	}
}
