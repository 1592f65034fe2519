package snapshots

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// The metric of the last upload stays as long as the host is meant to upload, and no longer.
func TestUploadMetricIsRemoved(t *testing.T) {
	for name, c := range map[string]struct {
		job  Job
		kept bool
	}{
		"no destination":  {Job{}, false},
		"declined":        {Job{Bucket: "no", Token: "s3://bucket/token"}, false},
		"a program":       {Job{Program: "/bin/true"}, true},
		"a wrong bucket":  {Job{Bucket: "bucket"}, true},
		"no recipient":    {Job{Token: "s3://bucket/token"}, true},
		"one run without": {Job{Env: environ.Vars{"ELASTIC_ETCD_SNAPSHOT_RUN=/bin/true"}}, true},
	} {
		c.job.MetricsDir = t.TempDir()
		(&Job{Program: "/bin/true", MetricsDir: c.job.MetricsDir}).initUploadMetric()
		c.job.initUploadMetric()
		if _, err := os.Stat(filepath.Join(c.job.MetricsDir, MetricsFile)); (err == nil) != c.kept {
			t.Errorf("%s: want the file kept: %t, got %v", name, c.kept, err)
		}
	}
}

// On a host without the daily timer, nothing would renew the metric of a manual snapshot.
func TestOneOffJobOnlyUpdatesTheMetric(t *testing.T) {
	job := Job{Program: "/bin/true", MetricsDir: t.TempDir()}
	oneOff := job
	oneOff.IsOneOff = true
	file := filepath.Join(job.MetricsDir, MetricsFile)

	oneOff.initUploadMetric()
	oneOff.recordUpload(time.Unix(7, 0))
	if _, err := os.Stat(file); err == nil {
		t.Error("a one-off job has created the metric, want none")
	}

	job.initUploadMetric()
	oneOff.recordUpload(time.Unix(7, 0))
	if text, err := os.ReadFile(file); !strings.HasSuffix(string(text), " 7\n") {
		t.Errorf("the metric is %q (%v), want the time 7", text, err)
	}
}
