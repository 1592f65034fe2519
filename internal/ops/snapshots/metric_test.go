package snapshots

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// The metric of the last upload stays as long as the host is meant to upload, and no longer.
func TestUploadMetricIsRemoved(t *testing.T) {
	for name, c := range map[string]struct {
		job  Job
		kept bool
	}{
		"no destination":  {Job{}, false},
		"declined":        {Job{Config: backup.Config{Bucket: "no", Token: "s3://bucket/token"}}, false},
		"a program":       {Job{Config: backup.Config{Program: "/bin/true"}}, true},
		"a wrong bucket":  {Job{Config: backup.Config{Bucket: "bucket"}}, true},
		"no recipient":    {Job{Config: backup.Config{Token: "s3://bucket/token"}}, true},
		"one run without": {Job{Env: environ.Vars{"ELASTIC_ETCD_SNAPSHOT_RUN=/bin/true"}}, true},
	} {
		c.job.MetricsDir = t.TempDir()
		(&Job{Config: backup.Config{Program: "/bin/true"}, MetricsDir: c.job.MetricsDir}).initUploadMetric()
		c.job.initUploadMetric()
		if _, err := os.Stat(filepath.Join(c.job.MetricsDir, MetricsFile)); (err == nil) != c.kept {
			t.Errorf("%s: want the file kept: %t, got %v", name, c.kept, err)
		}
	}
}
