package render

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// UploadMetrics returns the metrics of the program that uploads snapshots. lastSuccess is zero if the program has never
// succeeded.
func UploadMetrics(lastSuccess time.Time) []prometheus.Collector {
	return []prometheus.Collector{
		hostGauge("snapshot_upload_timestamp_seconds", "Time at which the program of snapshot save --run last succeeded. 0 if it never has.", max(0, seconds(lastSuccess))),
	}
}
