package render

import (
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// allMetrics returns the metrics of a host that has a decision and a cluster.
func allMetrics(t *testing.T) string {
	t.Helper()
	s := statusOf(func(c *joiner.Cluster, o *joiner.Observation) {
		voters(3, 2)(c, o)
		c.Lock = &joiner.Lock{Name: "n4", Since: noon.Add(-90 * time.Second), Left: second}
		o.Preflight.CertificateEnds = noon.Add(day)
		c.Members[0].Name, c.Members[0].Details = "n1", joiner.Details{DBSize: 30, DBInUse: 20, DBQuota: 40}
		c.Members[0].Health.PeerPortClosed = true
	})

	decided := DecisionMetrics(joiner.Plan{Step: joiner.StepEmit, Reason: joiner.ResumeMember}, 0, noon)
	past := IncidentMetrics(0xc1, []incident.Incident{{Time: noon, Cause: incident.Paused, Lasted: time.Second}}, noon, noon)
	past = append(past, OutageMetrics(0xc1, []incident.Outage{{}}, noon, noon)...)
	risks := RiskMetrics(0xc1, []Risk{{"alarm", "now"}, {"alarm", "now"}})
	backup := BackupMetrics(0xc1, snapcatalog.Backup{Kind: snapcatalog.ToBucket})
	text, err := MetricsText(slices.Concat(decided, backup, past, risks, AuthMetrics(joiner.AuthOn, false), UploadMetrics(noon), HashMetrics(0xc1, noon, []joiner.Member{{ID: 2, Name: "\"\xff"}}), StatusMetrics(s, exit.CodeFragile, noon)))
	if err != nil {
		t.Fatal(err)
	}

	return string(text)
}

func TestMetricsText(t *testing.T) {
	text := allMetrics(t)
	for _, want := range []string{
		`decision_exit_code 0`, `decision_info{reason="resume-member",step="emit"} 1`, `decision_timestamp_seconds 1.7954352e+09`,
		`status_exit_code 3`, `status_timestamp_seconds 1.7954352e+09`, `voters 3`, `healthy_voters 2`, `tolerance 0`,
		`db_size_bytes{cluster_id="c1",member="1",name="n1"} 30`, `db_in_use_bytes{cluster_id="c1",member="1",name="n1"} 20`,
		`db_quota_bytes{cluster_id="c1",member="1",name="n1"} 40`, "hash_differs{cluster_id=\"c1\",member=\"2\",name=\"\\\"\ufffd\"} 1",
		`backup_timestamp_seconds{cluster_id="c1"} 0`, `backup_max_age_seconds{cluster_id="c1"} 187200`,
		`peer_port_closed{cluster_id="c1",member="1",name="n1"} 1`,
		`risk{cluster_id="c1",code="alarm",urgency="now"} 1`, `intent_age_seconds 90`, `certificate_expiry_timestamp_seconds 1.7955216e+09`,
	} {
		if !strings.Contains(text, "\nelastic_etcd_"+want+"\n") {
			t.Errorf("no %s in\n%s", want, text)
		}
	}

	if problems, err := promlint.New(strings.NewReader(text)).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("promlint: %v, %v", problems, err)
	}
}

// TestMetricsUnknown: what is not known is left out, because 0 would be wrong.
func TestMetricsUnknown(t *testing.T) {
	for name, all := range map[string][]prometheus.Collector{
		"no cluster": StatusMetrics(joiner.Status{}, joiner.ExitNotNow, noon), "no plan": DecisionMetrics(joiner.Plan{}, exit.CodeUsage, noon),
	} {
		text, err := MetricsText(all)
		if err != nil || strings.Count(string(text), "# HELP") != 2 || !strings.Contains(string(text), "_exit_code ") {
			t.Errorf("%s: %v\n%s", name, err, text)
		}
	}
}

// hostMetric matches the metrics of this page, not those of the discovery service.
var hostMetric = regexp.MustCompile(`\belastic_etcd_[a-z_]+`)

func metricNames(text string) []string {
	names := map[string]bool{}
	for _, name := range hostMetric.FindAllString(text, -1) {
		names[name] = true
	}
	return slices.Sorted(maps.Keys(names))
}

// TestMetricsUsed: the alerts, the dashboard and the manual page name only metrics that exist. The page lists all of
// them.
func TestMetricsUsed(t *testing.T) {
	there := metricNames(allMetrics(t))
	for _, file := range []string{"../../../contrib/prometheus/elastic-etcd.rules.yaml", "../../../contrib/prometheus/elastic-etcd.dashboard.json", "../../../docs/reference/metrics.md"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(file, ".json") && !json.Valid(text) {
			t.Errorf("%s is not JSON", file)
		}
		used := metricNames(string(text))
		for _, name := range used {
			if !slices.Contains(there, name) {
				t.Errorf("%s has %s, which elastic-etcd does not write", file, name)
			}
		}
		if len(used) < 5 || strings.HasSuffix(file, ".md") && !slices.Equal(used, there) {
			t.Errorf("%s has %q, there are %q", file, used, there)
		}
	}
}
