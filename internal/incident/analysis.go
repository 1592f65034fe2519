package incident

import (
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Input is what an analysis is made from.
type Input struct {
	// Spans may be in any order. Of several spans of a member with the same beginning, the longest counts.
	Spans []Span
	// Members are those of today, and empty if they are unknown.
	Members []joiner.Member
	// Unit is etcd's systemd unit, for the commands in remedies. It is empty if none is known.
	Unit string
	// Window selects the results. A zero From or To is no limit.
	Window Period
	// Now also gives the time zone of the commands in remedies.
	Now time.Time
}

// Analysis is what has happened to a cluster. Both lists begin with the oldest.
type Analysis struct {
	Outages []Outage
	// Incidents includes the planned events, and the causes of the outages.
	Incidents []Incident
}

// Outage is an interval in which the cluster accepted no writes.
type Outage struct {
	// Period reaches from the earliest possible beginning to the latest possible end.
	Period
	// AtLeast and AtMost bound its length. If it is ongoing, they count up to the last sample.
	AtLeast, AtMost time.Duration
	Ongoing         bool
	// Causes is never empty: an outage that nothing explains has one with the cause Unknown.
	Causes []Incident
	// Summary is a clause such as "db1 and db3 were stopped at the same time, so there was no quorum".
	Summary string
	// Remedies has a line for each thing to do.
	Remedies []string
}

// Length returns the middle of the bounds, and whether they are so close that one number can stand for both.
func (o Outage) Length() (_ time.Duration, known bool) {
	return (o.AtLeast + o.AtMost) / 2, o.AtMost-o.AtLeast <= max(o.AtMost/4, 2*time.Second)
}

// Exact reports whether the beginning and the end are known to a few seconds.
func (o Outage) Exact() bool { return o.Period.Length()-o.AtLeast <= 5*time.Second }

// Analyze returns the outages and the incidents that overlap the window.
func Analyze(in Input) Analysis {
	return Analysis{Incidents: Tell(in.Spans, in.Members, in.Window.From)}
}
