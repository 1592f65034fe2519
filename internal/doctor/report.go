// Package doctor puts the incidents of a cluster and its present risks into one report, and prints that.
// Packages incident and risk have the rules.
package doctor

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/incident"
	"github.com/sttts/elastic-etcd/internal/risk"
	"github.com/sttts/elastic-etcd/internal/vitals"
	"github.com/sttts/elastic-etcd/joiner"
)

// Facts are all that a report is made of.
type Facts struct {
	Since, Now time.Time
	Disk       joiner.Disk
	Host       Host
	Past       vitals.Recollection
	// Present has a status without members if none has answered.
	Present risk.Facts
}

// Report is what doctor prints. Its texts come from the cluster and from journals, so they are untrusted.
type Report struct {
	Since, Now time.Time
	Cluster    joiner.ID
	Quorum     bool
	// Members are those of today. Voters is 0 if no member has answered.
	Members         []incident.Member
	Voters, Healthy int
	Memory          Memory
	// Incidents has what nobody has ordered, and Upkeep the rest. Both begin with the oldest.
	Incidents, Upkeep []Entry
	Risks             []risk.Risk
}

// Entry is an incident with what it meant for the applications.
type Entry struct {
	incident.Incident
	Patroni []string
}

// New returns the report on some facts.
func New(f Facts) Report {
	s := f.Present.Status
	r := Report{
		Since: f.Since, Now: f.Now, Cluster: s.Cluster.ID, Quorum: s.Quorum, Voters: s.Voters, Healthy: s.Healthy,
		Memory: memoryOf(f), Risks: risk.Find(f.Present),
	}
	members := s.Cluster.Members
	if len(members) == 0 {
		r.Cluster, members = f.Disk.ClusterID, f.Disk.Members
	}
	for _, m := range members {
		r.Members = append(r.Members, incident.Member{ID: m.ID, Name: m.Name})
	}
	spans := byOwnClock(f.Past.Spans, f.Present.ClockAhead)
	all := incident.Tell(spans, s.Cluster.Members, f.Since)
	forPatroni := patroniLines(all, spans, f.Present)
	for i, told := range all {
		if told.Cause.Ordered() {
			r.Upkeep = append(r.Upkeep, Entry{told, forPatroni[i]})
		} else {
			r.Incidents = append(r.Incidents, Entry{told, forPatroni[i]})
		}
	}
	return r
}

// clockSlack is more than the error of a comparison of clocks.
const clockSlack = 2 * time.Second

// byOwnClock converts the times of members whose clocks are off. Otherwise what they saw of one incident
// would not meet.
func byOwnClock(spans []incident.Span, ahead map[joiner.ID]time.Duration) []incident.Span {
	spans = slices.Clone(spans)
	for i, s := range spans {
		if d := ahead[s.Member]; d.Abs() > clockSlack {
			spans[i] = s.Shifted(-d)
		}
	}
	return spans
}

// NeedsAction reports whether there is something to do.
func (r Report) NeedsAction() bool {
	return len(r.Incidents) > 0 || slices.ContainsFunc(r.Risks, func(found risk.Risk) bool { return found.Urgency != risk.Advice })
}
