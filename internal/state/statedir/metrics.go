package statedir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// The files in --metrics-dir. Each command has a file of its own, so that none overwrites the metrics of another.
const (
	DecisionMetrics = "elastic-etcd-decision.prom"
	StatusMetrics   = "elastic-etcd-status.prom"
	UploadMetrics   = "elastic-etcd-upload.prom"
)

// metricsLink points to the directory into which the timer writes. node_exporter serves a file for as long as it
// exists, so its age raises an alert until it is deleted. The configuration that named the directory may be gone by
// then. packaging/scripts/preremove.sh follows the link too.
const metricsLink = Dir + "/metrics"

// RecordMetricsDir records where the timer writes. If that has changed, it deletes the status in the former directory.
func RecordMetricsDir(root, dir string) error {
	former, _ := os.Readlink(root + metricsLink) // there is none before the first run
	if former == dir || !filepath.IsAbs(dir) {
		return nil
	}

	var stale error
	if former != "" {
		stale = atomicfile.Remove(filepath.Join(root, former, StatusMetrics))
	}
	return errors.Join(stale, atomicfile.Symlink(dir, root+metricsLink))
}

// MetricsFiles returns the files that may exist in the recorded directory and in the given ones, and then the record.
// The paths omit root.
func MetricsFiles(root string, dirs ...string) (files []string) {
	recorded, _ := os.Readlink(root + metricsLink)
	for _, dir := range slices.Concat([]string{recorded}, dirs) {
		for _, name := range []string{DecisionMetrics, StatusMetrics, UploadMetrics} {
			if file := filepath.Join(dir, name); filepath.IsAbs(file) && !slices.Contains(files, file) {
				files = append(files, file)
			}
		}
	}
	return append(files, metricsLink)
}
