package setup

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/sys/proc"
)

// exporterNames are node_exporter's names in /proc/PID/comm, which has only the first 15 bytes of Debian's.
var exporterNames = []string{"node_exporter", "node-exporter", "prometheus-node"}

func isNodeExporter(name string) bool { return slices.Contains(exporterNames, name) }

// describeMetrics says where the metrics go, and what has to read them.
func (r *run) describeMetrics() string {
	verb := "writes"
	if r.DryRun {
		verb = "would write"
	}

	reader := "node_exporter serves them if it has"
	if !slices.ContainsFunc(proc.Names(r.path("/")), isNodeExporter) {
		reader = "No node_exporter runs on this host: to serve them, start one with"
	}
	return fmt.Sprintf("A timer %s metrics to %s every minute. %s --collector.textfile.directory=%[2]s",
		verb, r.Flags["metrics-dir"], reader)
}
