// Package incident finds the outages of a cluster and their causes in what its hosts have recorded. Its rules
// are pure functions. Package healthlog takes the samples and stores them.
//
// A wrong cause or length is worse than none. So each cause needs evidence that no other cause leaves behind,
// and a length that was not measured is given as bounds.
package incident

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Input is what an analysis is made from.
type Input struct {
	// Spans may be in any order. Of several spans of a member with the same beginning, the longest is used.
	Spans []Span
	// Members are those of today, and empty if they are unknown.
	Members []joiner.Member
	// Unit is etcd's systemd unit, for the commands in remedies. It is empty if none is known.
	Unit string
	// Window selects the results. A zero From or To is no limit.
	Window Period
	Now    time.Time
}

// Analysis is what has happened to a cluster. Both lists begin with the oldest.
type Analysis struct {
	Outages []Outage
	// Incidents includes the planned events, and the causes of the outages.
	Incidents []Incident
}

// Analyze returns the outages and the incidents that overlap the window.
func Analyze(in Input) (result Analysis) {
	a := newAnalyzer(in)
	// Each step leaves out what an earlier one has explained: a member that exits also falls silent, and a
	// silent leader also causes an election.
	a.findMembershipChanges()
	a.findExits()
	a.findStorageEvents()
	a.findSilences()
	a.findStalls()
	a.findElections()

	selects := func(p Period, ongoing bool) bool {
		return (ongoing || !p.To.Before(in.Window.From)) && (in.Window.To.IsZero() || !p.From.After(in.Window.To))
	}
	for _, o := range a.findOutages() {
		if selects(o.Period, o.Ongoing) {
			a.explainOutage(&o)
			result.Outages = append(result.Outages, o)
		}
	}
	for _, f := range a.findings {
		if f.InOutage || selects(f.Window, f.Ongoing) {
			result.Incidents = append(result.Incidents, a.withCommand(f.Incident))
		}
	}
	slices.SortStableFunc(result.Incidents, func(a, b Incident) int { return a.Time.Compare(b.Time) })
	return result
}
