package render

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// The bounds of the series about incidents, whose members come from a list that may be forged.
const (
	maxIncidentSeries = 32
	maxNameLabel      = 64 // characters
	// maxAhead keeps an incident with a date in the future from raising an alert until then.
	maxAhead = 5 * time.Minute
)

// IncidentMetrics returns the number of incidents, and the last one of each member and cause. They are
// sorted by time. lastReading is zero on a host without a history, for which 0 incidents would be wrong.
func IncidentMetrics(cluster joiner.ID, incidents []incident.Incident, lastReading, now time.Time) (all []prometheus.Collector) {
	incidents = slices.DeleteFunc(slices.Clone(incidents), func(i incident.Incident) bool { return i.Time.After(now.Add(maxAhead)) })
	if !lastReading.IsZero() {
		all = append(all, hostGauge("reading_timestamp_seconds", "Time at which maintain last read the counters of this host's member.", seconds(lastReading)))
	}
	if !lastReading.IsZero() || len(incidents) > 0 {
		all = append(all, gauge("incidents", "Incidents of the last 24 hours that were not planned, or that caused an outage.", prometheus.Labels{"cluster_id": cluster.String()}, float64(len(incidents))))
	}
	type series struct {
		member joiner.ID
		cause  incident.Cause
	}
	written := map[series]bool{}
	for _, i := range slices.Backward(incidents) {
		s := series{i.Member.ID, i.Cause}
		if written[s] || len(written) == maxIncidentSeries {
			continue
		}
		written[s] = true
		name := []rune(i.Member.Name) // as valid UTF-8
		labels := prometheus.Labels{"cluster_id": cluster.String(), "member": "", "name": format.Printable(string(name[:min(len(name), maxNameLabel)])), "cause": string(i.Cause)}
		if i.Member.ID != 0 {
			labels["member"] = i.Member.ID.String()
		}
		all = append(all, gauge("incident_timestamp_seconds", "Time at which the last incident of a member with this cause began.", labels, seconds(i.Time)))
		if i.Lasted > 0 {
			all = append(all, gauge("incident_duration_seconds", "Roughly for how long the member did not work in that incident.", labels, i.Lasted.Seconds()))
		}
	}
	return all
}

// OutageMetrics returns the number of outages, and the time and the length of the last. They are sorted by time.
func OutageMetrics(cluster joiner.ID, outages []incident.Outage, lastReading, now time.Time) (all []prometheus.Collector) {
	outages = slices.DeleteFunc(slices.Clone(outages), func(o incident.Outage) bool { return o.From.After(now.Add(maxAhead)) })
	labels := prometheus.Labels{"cluster_id": cluster.String()}
	if !lastReading.IsZero() || len(outages) > 0 {
		all = append(all, gauge("outages", "Intervals of the last 24 hours in which the cluster accepted no writes.", labels, float64(len(outages))))
	}
	if len(outages) == 0 {
		return all
	}
	last := outages[len(outages)-1]
	return append(all,
		gauge("outage_timestamp_seconds", "Earliest time at which the last outage can have begun.", labels, seconds(last.From)),
		gauge("outage_min_duration_seconds", "Lower bound of the length of the last outage.", labels, last.AtLeast.Seconds()),
		gauge("outage_max_duration_seconds", "Upper bound of the length of the last outage.", labels, last.AtMost.Seconds()))
}

// Risk has the labels of a finding of package risk.
type Risk struct{ Code, Urgency string }

// RiskMetrics returns one series for each kind of risk, however many members have it.
func RiskMetrics(cluster joiner.ID, risks []Risk) (all []prometheus.Collector) {
	for i, r := range risks {
		if !slices.Contains(risks[:i], r) {
			labels := prometheus.Labels{"cluster_id": cluster.String(), "code": r.Code, "urgency": r.Urgency}
			all = append(all, gauge("risk", "A present risk that elastic-etcd doctor lists. The value is 1.", labels, 1))
		}
	}
	return all
}
