package doctor

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/diagnosis"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Metrics observes the cluster, and returns the metrics of its status and of what doctor finds. certs is the
// result of host.ReadCertificates.
func Metrics(ctx context.Context, h *host.Host, t *etcdunit.Target, certs []host.Certificate) ([]prometheus.Collector, error) {
	own := diagnosis.Host{Certificates: certs}
	d, err := own.Diagnose(ctx, h, t, metricsBudget, func(ctx context.Context) (joiner.Status, joiner.Observation, error) {
		return host.AwaitStatus(ctx, h.Settings().Policy, h.Observe)
	})
	if err != nil {
		return nil, err
	}

	s, o := d.Status, d.Seen
	if denial, denied := joiner.ShutOut(h.Settings().Policy, o); denied {
		h.Log().Warnf("the cluster's metrics are omitted: %v", exit.OfPlanWithReason(denial))
	}

	facts := Facts{Since: d.Now.Add(-24 * time.Hour), Present: d}
	status := s
	status.CertificateEnds = d.FirstExpiry()
	all := render.StatusMetrics(status, exit.Code(d.Health()), d.Now)
	if facts.Present.HasSecret {
		all = append(all, render.AuthMetrics(facts.Present.Status.Auth, h.Settings().DeclinesAuth)...)
	}

	cluster := cmp.Or(o.Disk.ClusterID, s.Cluster.ID)
	if cluster != 0 {
		all = append(all, render.BackupMetrics(s.Cluster.ID, facts.Present.Backup.Backup())...)
		report := New(facts)
		lastSample := report.History.Last
		if s.Data == joiner.OwnRemoved { // a host that has left takes no samples, and their age would raise an alert
			lastSample = time.Time{}
		}
		all = append(all, render.IncidentMetrics(cluster, incidentsOf(report), lastSample, report.Now)...)
		all = append(all, render.OutageMetrics(cluster, outagesOf(report), lastSample, report.Now)...)
		all = append(all, render.RiskMetrics(cluster, risksOf(report))...)
	}

	return append(all, verdictMetrics(ctx, h, cluster, s)...), nil
}

// verdictMetrics also works if no member answers, so that an outage does not resolve the alert about data that differs.
func verdictMetrics(ctx context.Context, h *host.Host, cluster joiner.ID, s joiner.Status) []prometheus.Collector {
	s.Cluster.ID = cluster
	verdict := h.Verdict(ctx, s)
	differing := filter.Keep(s.Cluster.Members, func(m joiner.Member) bool { return slices.Contains(s.Divergence.Differing, m.ID) })
	for _, suspect := range verdict.Differing {
		if !slices.Contains(s.Divergence.Differing, suspect.ID) {
			differing = append(differing, joiner.Member{ID: suspect.ID, Name: suspect.Name})
		}
	}
	return render.HashMetrics(cluster, verdict.Compared, differing)
}

// metricsBudget gives a slow cluster more time than doctor does, but is well within the timeout of the metrics unit.
var metricsBudget = diagnosis.Budget{Reads: 15 * time.Second}

func incidentsOf(r Report) (all []incident.Incident) {
	for _, entry := range r.Incidents {
		all = append(all, entry.Incident)
	}
	return all
}

func outagesOf(r Report) (all []incident.Outage) {
	for _, o := range r.Outages {
		all = append(all, o.Outage)
	}
	return all
}

func risksOf(r Report) (all []render.Risk) {
	for _, found := range r.Risks {
		all = append(all, render.Risk{Code: string(found.Code), Urgency: string(found.Urgency)})
	}
	return all
}
