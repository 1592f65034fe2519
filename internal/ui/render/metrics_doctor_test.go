package render

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

func incidentText(t *testing.T, lastReading time.Time, incidents ...incident.Incident) string {
	t.Helper()
	text, err := MetricsText(IncidentMetrics(0xc1, incidents, lastReading, noon))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestIncidentMetrics: each series shows the latest of its incidents. Incidents with a time in the future are ignored.
func TestIncidentMetrics(t *testing.T) {
	n2 := incident.Member{ID: 2, Name: "n2"}
	text := incidentText(t, noon,
		incident.Incident{Time: noon.Add(-time.Hour), Member: n2, Cause: incident.Paused, Lasted: time.Minute},
		incident.Incident{Time: noon, Member: n2, Cause: incident.Paused, Lasted: 10 * time.Second},
		incident.Incident{Time: noon, Cause: incident.Unknown},
		incident.Incident{Time: noon.Add(day), Member: n2, Cause: incident.Paused})
	var got []string
	for line := range strings.Lines(text) {
		if sample, found := strings.CutPrefix(line, "elastic_etcd_"); found {
			got = append(got, sample)
		}
	}

	const want = `incident_duration_seconds{cause="paused",cluster_id="c1",member="2",name="n2"} 10
incident_timestamp_seconds{cause="paused",cluster_id="c1",member="2",name="n2"} 1.7954352e+09
incident_timestamp_seconds{cause="unknown",cluster_id="c1",member="",name=""} 1.7954352e+09
incidents{cluster_id="c1"} 3
reading_timestamp_seconds 1.7954352e+09
`
	if strings.Join(got, "") != want {
		t.Errorf("got\n%s", text)
	}

	if text := incidentText(t, time.Time{}); text != "" {
		t.Errorf("without a history: %s", text)
	}
}

func TestForgedIncidents(t *testing.T) {
	var forged []incident.Incident
	for id := range joiner.ID(300) {
		forged = append(forged, incident.Incident{Time: noon, Member: incident.Member{ID: id, Name: strings.Repeat("\"} 1\n\xff", 500)}, Cause: incident.Killed})
	}
	text := incidentText(t, time.Time{}, forged...)
	if lines := strings.Count(text, "\n"); lines != maxIncidentSeries+5 || len(text) > 16<<10 {
		t.Errorf("%d lines with %d bytes:\n%s", lines, len(text), text)
	}
}

// TestOutageMetrics: the series describe the latest outage that is not in the future. Without a history, the number of
// outages is unknown.
func TestOutageMetrics(t *testing.T) {
	at := func(d time.Duration) incident.Period { return incident.Period{From: noon.Add(d)} }
	outages := []incident.Outage{{Period: at(-time.Hour)}, {Period: at(0), AtLeast: 5 * time.Second, AtMost: time.Minute}, {Period: at(time.Hour)}}
	text, err := MetricsText(OutageMetrics(0xc1, outages, noon, noon))
	for _, want := range []string{`outages{cluster_id="c1"} 2`, `timestamp_seconds{cluster_id="c1"} 1.7954352e+09`, `min_duration_seconds{cluster_id="c1"} 5`, `max_duration_seconds{cluster_id="c1"} 60`} {
		if !strings.Contains(string(text), want+"\n") {
			t.Errorf("%s is not in %s: %v", want, text, err)
		}
	}
	if got := OutageMetrics(0xc1, nil, time.Time{}, noon); len(got) != 0 {
		t.Errorf("%d series without a history", len(got))
	}
}
