package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/emulator"
)

// A host without the daily timer may save its snapshots from cron. It needs the metric even if no upload ever succeeds,
// because the alert on the uploads cannot fire without it.
func TestUploadMetricWithoutTheDailyTimer(t *testing.T) {
	for name, c := range map[string]struct {
		flags            string
		isTerminal, want bool
	}{
		"from cron":              {want: true},
		"by hand":                {isTerminal: true},
		"by hand, with the flag": {flags: "--metrics-dir=$DIR", isTerminal: true, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			root := configuredHost(t, map[string]string{confFile: "ELASTIC_ETCD_ENDPOINTS=http://127.0.0.1:1\n" +
				"ELASTIC_ETCD_METRICS_DIR=$DIR\nELASTIC_ETCD_SNAPSHOT_DIR=$DIR/snapshots\n" +
				"ELASTIC_ETCD_SNAPSHOT_RUN=/bin/true\nELASTIC_ETCD_TIMEOUT=200ms\nELASTIC_ETCD_DEAD_AFTER=100ms\n"})
			stdout := io.Discard
			if c.isTerminal {
				stdout = emulator.Open(t).File
			}

			var log strings.Builder
			args := strings.Fields("elastic-etcd snapshot save " + strings.ReplaceAll(c.flags, "$DIR", root))
			env := append(strings.Fields(plainTerminal), "ELASTIC_ETCD_HISTORY_DIR=no", closedClientPort)
			newApp(input{args: args, env: env, hostRoot: root}, stdout, &log).run(t.Context())

			_, err := os.Stat(filepath.Join(root, statedir.UploadMetrics))
			if got := err == nil; got != c.want {
				t.Errorf("the metric exists: %t, want %t\n%s", got, c.want, &log)
			}
		})
	}
}
