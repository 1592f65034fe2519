// Package incident analyzes the health history of a cluster. It finds the outages, in which no client could write, and
// the faults of members and links, and determines their causes. Package healthlog records that history, and package
// doctor prints the results. The analysis is a pure function.
//
// The input is a list of spans. A Span says what one host observed about its member between two samples, usually a
// minute apart. Its most important signals are these:
//   - Keepalives. Every member sends them to its peers at a fixed rate, even if its disk hangs. So missing
//     keepalives mean that a peer was not running or could not be reached. This package calls such a peer "silent".
//   - Unacknowledged TCP packets. The kernel acknowledges packets even for a paused process, so they distinguish a
//     network partition from a paused etcd.
//   - etcd's log. If it can be read, it provides exact times.
//
// A wrong cause or duration is worse than none. So each cause requires evidence that no other cause produces, and a
// duration that was not measured is given as a lower and an upper bound.
package incident

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Input is the data to analyze.
type Input struct {
	// Spans may be in any order. If several spans of a member have the same start time, the longest is used.
	Spans []Span
	// Members are the current members. The list is empty if they are unknown.
	Members []joiner.Member
	// Recovery is the marker of the cluster's last recovery, or the zero value.
	Recovery joiner.Recovered
	// Unit is etcd's systemd unit, for the commands in remedies. It is empty if none is known.
	Unit string
	// Window selects the results. A zero From or To means no limit.
	Window Period
	Now    time.Time
}

// Analysis is the result of Analyze. The outages and incidents are sorted oldest first.
type Analysis struct {
	Outages []Outage
	// Incidents includes the planned events, and the causes of the outages.
	Incidents []Incident
	// Crashing has the members whose etcd keeps exiting with an error now, no matter what the window is.
	Crashing []joiner.ID
}

// Analyze returns the outages and the incidents that overlap the window.
func Analyze(in Input) (result Analysis) {
	a := newAnalyzer(in)
	// The order matters, because each step skips the symptoms that an earlier step has explained. For example, a member
	// that exits also stops sending keepalives, and if it was the leader, it also causes an election.
	a.findMembershipChanges()
	a.findExits()
	a.findStorageEvents()
	a.findSilences()
	a.findStalls()
	a.findElections()

	inWindow := func(p Period, ongoing bool) bool {
		endsLateEnough := ongoing || !p.To.Before(in.Window.From)
		beginsEarlyEnough := in.Window.To.IsZero() || !p.From.After(in.Window.To)
		return endsLateEnough && beginsEarlyEnough
	}
	untilRecovery, recovered := a.recoveryOutage()
	if recovered && inWindow(untilRecovery.Period, false) {
		a.explainRecovery(&untilRecovery)
		result.Outages = append(result.Outages, untilRecovery)
	}
	for _, o := range a.findOutages() {
		isReported := recovered && o.Touches(untilRecovery.Period) && len(o.Causes) == 0 && !o.Ongoing
		if inWindow(o.Period, o.Ongoing) && !isReported {
			a.explainOutage(&o)
			result.Outages = append(result.Outages, o)
		}
	}
	for _, f := range a.findings {
		if f.InOutage || inWindow(f.Window, f.Ongoing) {
			result.Incidents = append(result.Incidents, a.withCommand(f.Incident))
		}
	}
	slices.SortStableFunc(result.Outages, func(a, b Outage) int { return a.From.Compare(b.From) })
	slices.SortStableFunc(result.Incidents, func(a, b Incident) int { return a.Time.Compare(b.Time) })
	result.Crashing = slices.DeleteFunc(a.membersWithSpans(), func(id joiner.ID) bool { return !a.isCrashing(id) })
	return result
}
