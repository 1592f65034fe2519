package browser

import (
	"net/http"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/command/doctor"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// doctorPage serves a report with n incidents, spread over a week and over members with these names.
func doctorPage(t *testing.T, names []string, n int) http.HandlerFunc {
	now := time.Now()
	r := doctor.Report{Since: now.Add(-7 * 24 * time.Hour), Until: now, Now: now, HasPatroni: true, Cluster: 0xc1, Quorum: true, Voters: len(names), Healthy: len(names)}
	r.History.Since, r.History.Recording = r.Since, true
	for i, name := range names {
		r.Members = append(r.Members, incident.Member{ID: joiner.ID(i + 1), Name: name})
	}

	entry := func(i int, cause incident.Cause, summary string) doctor.Entry {
		m, at := r.Members[i%len(names)], r.Since.Add(time.Duration(i+1)*160*time.Hour/time.Duration(n))
		return doctor.Entry{
			Time: at, Window: incident.Period{From: at, To: at.Add(time.Minute)}, Lasted: time.Duration(i%7) * time.Second, Election: i%3 == 0,
			Member: m, Cause: cause, Summary: m.Name + summary, Evidence: []string{"the journal has: " + m.Name}, Remedy: advice.Text("Check that host.")}
	}

	for i := range n {
		r.Incidents = append(r.Incidents, entry(i, incident.LostLink, " lost a link"))
	}

	r.Incidents[0].Peers, r.Incidents[0].Patroni = r.Members[1:2], []string{"it outlasted the retry_timeout of " + names[0]}
	r.Planned = []doctor.Entry{entry(0, incident.Defragmentation, " was defragmented")}
	r.Planned[0].Time = r.Since.Add(time.Hour)
	cause := &r.Incidents[1]
	cause.InOutage = true
	r.Outages = []doctor.Outage{{Patroni: []string{"the outage outlasted the retry_timeout of " + names[0]},
		From: cause.Time, To: cause.Time.Add(12 * time.Second), AtLeast: 11 * time.Second, AtMost: 12 * time.Second,
		Causes: []incident.Incident{cause.Incident}, Summary: cause.Summary + ", so there was no quorum", Remedies: []advice.Advice{cause.Remedy}}}
	r.Failovers = []doctor.Failover{{Time: now.Add(-30 * time.Hour), Node: names[0], Cluster: "/service/pg1"}}
	r.Risks = []risk.Risk{{Code: "restart-due", Urgency: risk.Soon, Text: names[1] + " waits for a restart", Remedy: risk.Remedy{advice.Line("elastic-etcd restart --all")}}}
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := r.WriteHTML(w); err != nil {
			t.Error(err)
		}
	}
}
