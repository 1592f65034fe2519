package doctor

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/diagnosis"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/commandlog"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Facts is the input from which a report is built.
type Facts struct {
	// Until is zero if the report extends to the present.
	Since, Until time.Time
	Host         Host
	Journal      healthlog.Journal // is only read on an unadopted host without a history
	Markers      Markers
	// Present is the current state. Its status lists no members if none answered.
	Present diagnosis.Diagnosis
}

// Report is what doctor prints. Its texts contain strings from the cluster and from logs, so they are untrusted. All
// lists of events are sorted oldest first.
type Report struct {
	Since, Until, Now time.Time
	Cluster           joiner.ID
	// Quorum reports that this host has reached a quorum. QuorumLost reports that the cluster certainly has none. If
	// both are false, the cluster may have a quorum that this host cannot reach.
	Quorum, QuorumLost bool
	// Slow reports that the cluster is not known to be down, and may only be too slow to answer in time.
	Slow bool
	// IsPartial reports that some checks have timed out.
	IsPartial bool
	// SamplesPending reports that an event is so recent that some hosts may not have uploaded their samples yet.
	SamplesPending bool
	// PatroniUnread reports that some keys of Patroni could not be read.
	HasPatroni, PatroniUnread bool
	// Members are the current members. Voters is 0 if no member answered.
	Members         []incident.Member
	Voters, Healthy int
	History         History
	Restored        time.Time // of the last restore, or zero
	Outages         []Outage
	Failovers       []Failover
	// Planned lists the planned events that caused no outage. Incidents lists all other events.
	Incidents, Planned []Entry
	Logged             []Logged
	Commands           []commandlog.Entry
	Risks              risk.Findings

	unadopted *firstaid.Host // nil on a configured host
	addresses screen.Addresses
	minorGap  string // see narrowedToHistory
}

// Outage is an outage, together with its effect on Patroni.
type Outage struct {
	incident.Outage
	Patroni []string
}

// Entry is an incident or a planned event, together with its effect on Patroni.
type Entry struct {
	incident.Incident
	Patroni []string
	// isCause is set if the event caused an outage in this report. explainsFailover is set if it explains a failover that no
	// outage explains.
	isCause, explainsFailover bool
}

// leadTime extends the analysis to before the start of the report, because the cause of a failover in the report may
// have ended shortly before.
const leadTime = 5 * time.Minute

// New analyzes the facts and returns the report.
func New(f Facts) Report {
	recovery := f.Markers.Recovery
	recovery.Time = recovery.Time.Add(-f.Present.ClockError(recovery.Member))
	return assemble(f, incident.Analyze(incident.Input{
		Spans:    f.Present.LocalSpans(),
		Members:  f.Present.Status.Cluster.Members,
		Unit:     f.Present.Unit,
		Window:   incident.Period{From: f.Since.Add(-leadTime), To: f.Until},
		Now:      f.Present.Now,
		Recovery: recovery,
	}))
}

func assemble(f Facts, a incident.Analysis) Report {
	s := f.Present.Status
	r := Report{
		Since:         f.Since,
		Until:         cmp.Or(f.Until, f.Present.Now),
		Now:           f.Present.Now,
		Cluster:       s.Cluster.ID,
		Quorum:        s.Quorum,
		Voters:        s.Voters,
		Healthy:       s.Healthy,
		History:       historyOf(f),
		Risks:         f.Present.Findings,
		unadopted:     f.Present.Unadopted,
		HasPatroni:    len(f.Present.Patroni) > 0,
		PatroniUnread: f.Present.PatroniUnread != "",
	}
	members := s.Cluster.Members
	if len(members) == 0 {
		r.Cluster = f.Present.Disk.ClusterID
		members = f.Present.Disk.Members
	}

	for _, m := range members {
		r.Members = append(r.Members, incident.Member{ID: m.ID, Name: m.Name})
		r.addresses = r.addresses.With(m.Name, m.PeerURLs)
	}

	r.Logged = summarizeJournal(f.Journal.Lines, r.Until)
	r.Restored = f.Markers.Restored
	r.Commands = filter.Keep(f.Markers.Commands, func(e commandlog.Entry) bool {
		return e.Time.After(r.Since) && !e.Time.After(r.Until.Add(diagnosis.ClockTolerance))
	})
	r.Failovers = failovers(f.Present.Patroni, incident.Period{From: r.Since, To: r.Until}, a, f.Markers)
	r.addEvents(a, newPatroniImpact(f.Present.Facts, r.Failovers))
	r.QuorumLost = f.Present.QuorumLost()
	r.Slow = s.Slow && !r.QuorumLost
	r.IsPartial = f.Present.IsPartial
	r.SamplesPending = r.awaitsSamples(f.Present.Facts)
	return r
}

// uploadDelay is how long it takes until all hosts have uploaded their samples of an event.
const uploadDelay = 2 * time.Minute

// awaitsSamples reports whether the health samples of a recent event may not have been uploaded yet. That is so if an
// outage has just ended, or if a member has started since this host's last sample.
func (r Report) awaitsSamples(f risk.Facts) bool {
	if !r.Quorum || !r.History.Recording || r.Until.Before(r.Now) {
		return false
	}
	for id, v := range f.HealthSample {
		if v.Started.Add(-f.ClockAhead[id]).After(r.History.Last) {
			return true
		}
	}
	return slices.ContainsFunc(r.Outages, func(o Outage) bool { return r.Now.Sub(o.To) < uploadDelay })
}

// addEvents adds the outages and incidents that overlap the period of the report, or that explain one of its failovers.
func (r *Report) addEvents(a incident.Analysis, p patroniImpact) {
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
		e := Entry{i, append(lines, promoted...), isCause, len(promoted) > 0}
		wasOver := !i.Ongoing && i.Window.To.Before(r.Since)
		switch {
		case wasOver && !e.isCause && !e.explainsFailover:
		case i.IsHarmless():
			r.Planned = append(r.Planned, e)
		default:
			r.Incidents = append(r.Incidents, e)
		}
	}
}

// NeedsAction reports whether something is wrong now. An incident that is over is not.
func (r Report) NeedsAction() bool {
	return slices.ContainsFunc(r.Risks, func(found risk.Risk) bool { return found.Urgency != risk.Advice }) ||
		slices.ContainsFunc(r.Outages, func(o Outage) bool { return o.Ongoing }) ||
		slices.ContainsFunc(r.Incidents, func(e Entry) bool { return e.Ongoing })
}
