package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// exporterNames are node_exporter's names in /proc/PID/comm, which has only the first 15 bytes of Debian's.
var exporterNames = []string{"node_exporter", "node-exporter", "prometheus-node"}

func runsNodeExporter(procDir string) bool {
	files, _ := filepath.Glob(filepath.Join(procDir, "[0-9]*", "comm")) // the pattern is valid
	return slices.ContainsFunc(files, func(file string) bool {
		name, _ := os.ReadFile(file) // the process may have exited
		return slices.Contains(exporterNames, strings.TrimSpace(string(name)))
	})
}

// describeMetrics says where the metrics go, and what has to read them.
func (r *run) describeMetrics() string {
	verb := "writes"
	if r.DryRun {
		verb = "would write"
	}

	reader := "node_exporter serves them if it has"
	if !runsNodeExporter(r.path("/proc")) {
		reader = "No node_exporter runs on this host: to serve them, start one with"
	}
	return fmt.Sprintf("A timer %s metrics to %s every minute. %s --collector.textfile.directory=%[2]s",
		verb, r.Flags["metrics-dir"], reader)
}
