// Package doctor puts the outages and incidents of a cluster, Patroni's failovers and the present risks into one
// report, and prints that. Packages incident and risk have the rules.
package doctor

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/joiner"
)

// Facts are all that a report is made of.
type Facts struct {
	// Until is zero for a report that reaches to the present.
	Since, Until, Now time.Time
	Disk              joiner.Disk
	Host              Host
	Past              healthlog.Recollection
	// Present has a status without members if none has answered.
	Present risk.Facts
}

// Report is what doctor prints. Its texts come from the cluster and from journals, so they are untrusted.
// Its lists of events begin with the oldest.
type Report struct {
	Since, Until, Now time.Time
	Cluster           joiner.ID
	// Without a Quorum as seen from this host, QuorumLost reports that no other host can have one either.
	Quorum, QuorumLost bool
	// SamplesPending reports that something has happened so recently that not all hosts have shared it.
	SamplesPending bool
	// PatroniUnread reports that some keys of Patroni could not be read.
	HasPatroni, PatroniUnread bool
	// Members are those of today. Voters is 0 if no member has answered.
	Members         []incident.Member
	Voters, Healthy int
	History         History
	Outages         []Outage
	Failovers       []Failover
	// Planned has the planned events that cost no writes, and Incidents all others.
	Incidents, Planned []Entry
	Risks              []risk.Risk
}

// Outage is an outage with what it meant for Patroni.
type Outage struct {
	incident.Outage
	Patroni []string
}

// Entry is an incident with what it meant for Patroni.
type Entry struct {
	incident.Incident
	Patroni []string
	// isCause: it caused an outage of this report. failedOver: it explains a failover that no outage explains.
	isCause, failedOver bool
}

// leadTime is how long before the report an outage or an incident may have ended that explains a failover in it.
const leadTime = 5 * time.Minute

// New returns the report on some facts.
func New(f Facts) Report {
	return assemble(f, incident.Analyze(incident.Input{
		Spans: byOwnClock(f.Past.Spans, f.Present.ClockAhead), Members: f.Present.Status.Cluster.Members, Unit: f.Present.Unit,
		Window: incident.Period{From: f.Since.Add(-leadTime), To: f.Until}, Now: f.Now,
	}))
}

func assemble(f Facts, a incident.Analysis) Report {
	s := f.Present.Status
	r := Report{
		Since: f.Since, Until: cmp.Or(f.Until, f.Now), Now: f.Now, Cluster: s.Cluster.ID, Quorum: s.Quorum, Voters: s.Voters, Healthy: s.Healthy,
		History: historyOf(f), Risks: risk.Find(f.Present), HasPatroni: len(f.Present.Patroni) > 0, PatroniUnread: f.Present.PatroniUnread != "",
	}
	members := s.Cluster.Members
	if len(members) == 0 {
		r.Cluster, members = f.Disk.ClusterID, f.Disk.Members
	}
	for _, m := range members {
		r.Members = append(r.Members, incident.Member{ID: m.ID, Name: m.Name})
	}
	r.Failovers = failovers(f.Present.Patroni, incident.Period{From: r.Since, To: r.Until}, a)
	r.addEvents(a, newImpact(f.Present, r.Failovers))
	r.QuorumLost, r.SamplesPending = f.Present.QuorumLost(), r.awaitsSamples(f.Present)
	return r
}

// sharingTime is how long the timers of all hosts take to share their samples of an event.
const sharingTime = 2 * time.Minute

// awaitsSamples reports whether an outage has just ended, or a member has started since this host's last sample.
func (r Report) awaitsSamples(f risk.Facts) bool {
	if !r.Quorum || !r.History.Recording || r.Until.Before(r.Now) {
		return false
	}
	for id, v := range f.Vitals {
		if v.Started.Add(-f.ClockAhead[id]).After(r.History.Last) {
			return true
		}
	}
	return slices.ContainsFunc(r.Outages, func(o Outage) bool { return r.Now.Sub(o.To) < sharingTime })
}

// addEvents adds the outages and incidents that reach into the report, or that explain one of its failovers.
func (r *Report) addEvents(a incident.Analysis, p impact) {
	caused := map[eventID][]string{}
	for _, o := range a.Outages {
		promoted := p.promoted[eventID{time: o.From.UnixNano()}]
		if o.Ongoing || !o.To.Before(r.Since) || len(promoted) > 0 {
			lines := append(p.ofOutage(o), promoted...)
			r.Outages = append(r.Outages, Outage{o, lines})
			for _, cause := range o.Causes {
				caused[idOf(cause)] = append(caused[idOf(cause)], lines...)
			}
		}
	}
	for _, i := range a.Incidents {
		lines, isCause := caused[idOf(i)]
		promoted := p.promoted[idOf(i)]
		if !isCause {
			lines = p.ofIncident(i)
		}
		e, wasOver := Entry{i, append(lines, promoted...), isCause, len(promoted) > 0}, !i.Ongoing && i.Window.To.Before(r.Since)
		switch {
		case wasOver && !e.isCause && !e.failedOver:
		case i.Harmless():
			r.Planned = append(r.Planned, e)
		default:
			r.Incidents = append(r.Incidents, e)
		}
	}
}

// clockSlack is more than the error of a comparison of clocks.
const clockSlack = 2 * time.Second

// byOwnClock converts the times of members whose clocks are off, so that their samples of one incident overlap.
func byOwnClock(spans []incident.Span, ahead map[joiner.ID]time.Duration) []incident.Span {
	spans = slices.Clone(spans)
	for i, s := range spans {
		if d := ahead[s.Member]; d.Abs() > clockSlack {
			spans[i] = s.Shifted(-d)
		}
	}
	return spans
}

// NeedsAction reports whether there is something to do. A failover alone does not count: it may be a switchover.
func (r Report) NeedsAction() bool {
	return len(r.Outages)+len(r.Incidents) > 0 || slices.ContainsFunc(r.Risks, func(found risk.Risk) bool { return found.Urgency != risk.Advice })
}

// ExplainsNoQuorum reports whether a risk says why this host reaches no quorum.
func (r Report) ExplainsNoQuorum() bool {
	return r.hasRisk(risk.NoQuorum) || r.hasRisk(risk.Unreachable) || r.hasRisk(risk.MemberDown)
}
