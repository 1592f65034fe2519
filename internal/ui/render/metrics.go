package render

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// DecisionMetrics returns the metrics for the last decision of apply. The plan is zero if apply exited before it
// reached a decision.
func DecisionMetrics(plan joiner.Plan, exit int, now time.Time) []prometheus.Collector {
	all := []prometheus.Collector{
		hostGauge("decision_exit_code", "Exit code of the last elastic-etcd apply. 75 is retried, 78 needs an operator.", float64(exit)),
		hostGauge("decision_timestamp_seconds", "Time of the last elastic-etcd apply.", seconds(now)),
	}
	if plan.Step == "" {
		return all
	}
	return append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name:        "elastic_etcd_decision_info",
		Help:        "Step and reason of the last decision. The value is 1.",
		ConstLabels: prometheus.Labels{"step": string(plan.Step), "reason": string(plan.Reason)},
	}, func() float64 { return 1 }))
}

// StatusMetrics returns the metrics of the cluster as this host sees it. Unknown values are left
// out.
func StatusMetrics(s joiner.Status, exit int, now time.Time) []prometheus.Collector {
	all := []prometheus.Collector{
		hostGauge("status_exit_code",
			"Exit code of elastic-etcd status. 0: the cluster tolerates the failure of a voter, 3: it does not, "+
				"4: clients or their data are at risk despite a quorum, 75: no quorum.",
			float64(exit)),
		hostGauge("status_timestamp_seconds", "Time at which the cluster was last observed.", seconds(now)),
	}
	if !s.CertificateEnds.IsZero() {
		all = append(all, hostGauge("certificate_expiry_timestamp_seconds", "Earliest expiry of this host's certificates and CAs.", seconds(s.CertificateEnds)))
	}

	if s.Voters == 0 {
		return all
	}

	return append(slices.Concat(all, spaceMetrics(s.Cluster), closedPortMetrics(s)),
		hostGauge("voters", "Number of voters in the cluster.", float64(s.Voters)),
		hostGauge("healthy_voters", "Healthy voters. Without a quorum: voters that answer this host.", float64(s.Healthy)),
		hostGauge("tolerance", "Healthy voters that can fail before the quorum is lost. Below 0 without a quorum.", float64(s.Tolerance)),
		hostGauge("intent_age_seconds", "Time since a host began the current membership change. 0 if there is none.", s.Cluster.Lock.Age(now).Seconds()),
	)
}

func closedPortMetrics(s joiner.Status) (all []prometheus.Collector) {
	for _, m := range s.Closed() {
		all = append(all, memberGauge("peer_port_closed", "A running member that accepts no new connection at its peer port. The value is 1.", s.Cluster.ID, m, 1))
	}
	return all
}

func hostGauge(name, help string, value float64) prometheus.Collector {
	return gauge(name, help, nil, value)
}

func gauge(name, help string, labels prometheus.Labels, value float64) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "elastic_etcd_" + name, Help: help, ConstLabels: labels}, func() float64 { return value })
}

func seconds(t time.Time) float64 { return float64(t.Unix()) }

// MetricsText returns metrics in the text format of Prometheus, sorted by name.
func MetricsText(all []prometheus.Collector) ([]byte, error) {
	r := prometheus.NewPedanticRegistry()
	for _, c := range all {
		if err := r.Register(c); err != nil {
			return nil, fmt.Errorf("register a metric: %w", err)
		}
	}

	families, err := r.Gather()
	if err != nil {
		return nil, fmt.Errorf("gather the metrics: %w", err)
	}

	var b bytes.Buffer
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&b, f); err != nil {
			return nil, fmt.Errorf("format the metrics: %w", err)
		}
	}

	return b.Bytes(), nil
}

// WriteMetricsFile replaces a file atomically, so that node_exporter never reads a partial file.
func WriteMetricsFile(dir, name string, all []prometheus.Collector) error {
	text, err := MetricsText(all)
	if err != nil {
		return exit.Unexpected(err)
	}
	if _, err := atomicfile.Write(filepath.Join(dir, name), text, 0o644); err != nil {
		return exit.WriteFailed(fmt.Errorf("metrics: %w", err))
	}
	return nil
}

// UploadMetrics returns the metrics of the uploads of snapshots. lastSuccess is zero if none has succeeded.
func UploadMetrics(lastSuccess time.Time) []prometheus.Collector {
	return []prometheus.Collector{
		hostGauge("snapshot_upload_timestamp_seconds",
			"Time at which snapshot save last uploaded a snapshot, to a bucket or with --run. 0 if it never has.",
			max(0, seconds(lastSuccess))),
	}
}
