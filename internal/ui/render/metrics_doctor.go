package render

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Limits on the incident series. They are needed because the member names come from a list in etcd that could be
// forged.
const (
	maxIncidentSeries = 32
	maxNameLabel      = 64 // characters
	// maxAhead is how far in the future an incident may be dated. A later one is ignored, because it would keep an
	// alert firing until that date.
	maxAhead = 5 * time.Minute
)

// IncidentMetrics returns the number of incidents, and the latest incident for each member and cause. The incidents
// must be sorted by time. lastSample is zero on a host without a history, where reporting 0 incidents would be
// misleading.
func IncidentMetrics(cluster joiner.ID, incidents []incident.Incident, lastSample, now time.Time) (all []prometheus.Collector) {
	incidents = filter.Drop(incidents, func(i incident.Incident) bool { return i.Time.After(now.Add(maxAhead)) })
	if !lastSample.IsZero() {
		all = append(all, hostGauge("reading_timestamp_seconds", "Time at which maintain last read the counters of this host's member.", seconds(lastSample)))
	}

	if !lastSample.IsZero() || len(incidents) > 0 {
		all = append(all, gauge("incidents", "Incidents of the last 24 hours that were not planned, or that caused an outage.",
			prometheus.Labels{"cluster_id": cluster.String()}, float64(len(incidents))))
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
		labels := prometheus.Labels{
			"cluster_id": cluster.String(),
			"member":     "",
			"name":       format.Printable(string(name[:min(len(name), maxNameLabel)])),
			"cause":      string(i.Cause),
		}
		if i.Member.ID != 0 {
			labels["member"] = i.Member.ID.String()
		}
		all = append(all, gauge("incident_timestamp_seconds", "Time at which the last incident of a member with this cause began.", labels, seconds(i.Time)))
		if i.Lasted > 0 {
			all = append(all, gauge("incident_duration_seconds",
				"Approximate time for which the member was out of service in that incident.", labels, i.Lasted.Seconds()))
		}
	}

	return all
}

// OutageMetrics returns the number of outages, and the start and the duration of the latest one. The outages must be
// sorted by time.
func OutageMetrics(cluster joiner.ID, outages []incident.Outage, lastSample, now time.Time) (all []prometheus.Collector) {
	outages = filter.Drop(outages, func(o incident.Outage) bool { return o.From.After(now.Add(maxAhead)) })
	labels := prometheus.Labels{"cluster_id": cluster.String()}
	if !lastSample.IsZero() || len(outages) > 0 {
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

// Risk holds the metric labels for one finding of package risk.
type Risk struct{ Code, Urgency string }

// RiskMetrics returns one series for each kind of risk, however many members have it.
func RiskMetrics(cluster joiner.ID, risks []Risk) (all []prometheus.Collector) {
	for i, r := range risks {
		if !slices.Contains(risks[:i], r) {
			labels := prometheus.Labels{"cluster_id": cluster.String(), "code": r.Code, "urgency": r.Urgency}
			all = append(all, gauge("risk", "A current risk that elastic-etcd doctor lists. The value is 1.", labels, 1))
		}
	}
	return all
}
