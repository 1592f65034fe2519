package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/command/apply"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestMetricsFiles: apply and metrics write a file each.
func TestMetricsFiles(t *testing.T) {
	t.Parallel()
	dir, root := t.TempDir(), " --root="+t.TempDir()+" "
	for _, c := range []struct {
		args, file, says string
		code             int
	}{
		{"apply" + root + "-name=a -timeout=300ms -dead-after=200ms -discovery=" + deadDiscovery(t), apply.MetricsFile, `decision_info{reason="discovery-unreachable",step="wait"} 1`, joiner.ExitNotNow},
		{"apply" + root + "-name=a -dead-after=0s", apply.MetricsFile, "decision_exit_code 2", exit.CodeUsage},
		{"metrics", statusMetricsFile, "status_exit_code 6", 0},
	} {
		code, stdout, stderr := elastic(t, []string{"ELASTIC_ETCD_METRICS_DIR=" + dir}, strings.Fields(c.args)...)
		text, err := os.ReadFile(filepath.Join(dir, c.file))
		if err != nil || code != c.code || stdout != "" || !strings.Contains(string(text), "\nelastic_etcd_"+c.says+"\n") {
			t.Errorf("%s: exit code %d, %q, %q, %v\n%s", c.args, code, stdout, stderr, err, text)
		}
	}

	if code, stdout, stderr := elastic(t, nil, "metrics"); code != 0 || !strings.Contains(stdout, "\nelastic_etcd_status_exit_code 6\n") {
		t.Errorf("exit code %d, %q, %q", code, stdout, stderr)
	}
}
