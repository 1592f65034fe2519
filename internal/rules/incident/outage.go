package incident

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// minOutage is the shortest outage that is reported. It is longer than an election, which clients wait out.
const minOutage = 5 * time.Second

// findOutages returns the periods in which the cluster had no quorum, its database was full, or all client ports were
// closed.
func (a *analyzer) findOutages() (found []Outage) {
	for _, c := range a.candidates() {
		if o, proven := a.outageOf(c); proven {
			found = append(found, o)
		}
	}

	for _, f := range a.findings {
		o := Outage{}
		known := false
		switch f.Cause {
		case FullDatabase:
			o, known = a.alarmOutage(f)
		case Unreachable:
			o, known = a.closedPortsOutage(f)
		}
		if known && !slices.ContainsFunc(found, func(other Outage) bool { return other.Touches(o.Period) }) {
			a.extendScope(f, o.Period)
			o.Causes = []Incident{f.Incident}
			found = append(found, o)
		}
	}

	slices.SortStableFunc(found, func(a, b Outage) int { return a.From.Compare(b.From) })
	return found
}

// closedPortsOutage returns the period in which the client ports of all voters were closed. The argument is the finding
// for one of those ports.
func (a *analyzer) closedPortsOutage(first *finding) (_ Outage, known bool) {
	possible := first.Window
	certain := first.portClosed
	for _, id := range a.votersAt(certain.From) {
		f := a.findingOf(id, first.Window, hasCause(Unreachable))
		if f == nil {
			return Outage{}, false
		}
		possible, certain = possible.overlap(f.Window), certain.overlap(f.portClosed)
	}
	return Outage{Period: possible, AtLeast: certain.Length(), AtMost: possible.Length(), Ongoing: first.Ongoing}, certain.Length() >= MinStall
}

// candidate is a continuous period in which the cluster may have had no quorum.
type candidate struct {
	Period
	voters []joiner.ID
	// intervals are the member states that overlap the period.
	intervals map[*interval]bool
	// These are continuous parts of the period in which there certainly was no quorum: the latest such part, and the
	// longest so far.
	certain, longest Period
}

// candidates finds the periods that may be outages. It splits the timeline wherever an interval begins or ends, and
// checks the quorum in each piece.
func (a *analyzer) candidates() (found []*candidate) {
	intervals := a.intervals()
	var times []time.Time
	for _, i := range intervals {
		times = append(times, i.possible.From, i.possible.To)
		if i.certain.Length() > 0 {
			times = append(times, i.certain.From, i.certain.To)
		}
	}

	slices.SortFunc(times, time.Time.Compare)
	times = slices.CompactFunc(times, time.Time.Equal)
	slices.SortFunc(intervals, func(a, b interval) int { return a.possible.From.Compare(b.possible.From) })

	var active []*interval
	for n, next := 1, 0; n < len(times); n++ {
		p := Period{times[n-1], times[n]}
		for ; next < len(intervals) && !intervals[next].possible.From.After(p.From); next++ {
			active = append(active, &intervals[next])
		}
		active = slices.DeleteFunc(active, func(i *interval) bool { return !i.possible.To.After(p.From) })
		voters := a.votersAt(p.middle())
		possible, certain := quorumLost(active, voters, p.middle())
		if !possible {
			continue
		}
		if len(found) == 0 || found[len(found)-1].To.Before(p.From) {
			found = append(found, &candidate{Period: p, voters: voters, intervals: map[*interval]bool{}})
		}
		found[len(found)-1].add(p, active, certain)
	}

	return found
}

func (c *candidate) add(p Period, active []*interval, certain bool) {
	c.To = p.To
	for _, i := range active {
		c.intervals[i] = true
	}

	if !certain {
		return
	}

	if c.certain.To.Before(p.From) {
		c.certain.From = p.From
	}

	c.certain.To = p.To
	if c.certain.Length() > c.longest.Length() {
		c.longest = c.certain
	}
}

// quorumLost reports whether the quorum was possibly, or certainly, lost at one moment. A single member that has a
// leader proves that there was a quorum. The loss is certain if too many voters were certainly down. It is also certain
// if one member had no leader and too many others failed at about that time. This second rule is needed after a power
// cut, when only the surviving member's log has exact times.
func quorumLost(active []*interval, voters []joiner.ID, at time.Time) (possible, certain bool) {
	var maybeDown, down, maybeFailed []joiner.ID
	withoutLeader := false
	for _, i := range active {
		if i.state != serving {
			maybeDown = append(maybeDown, i.member)
		}
		if i.state == failed {
			maybeFailed = append(maybeFailed, i.member)
		}
		if i.state != serving && i.certain.Touches(moment(at)) {
			down = append(down, i.member)
			withoutLeader = withoutLeader || i.state == leaderless
		}
	}

	served := slices.ContainsFunc(active, func(i *interval) bool { return !slices.Contains(maybeDown, i.member) })
	possible = !served && breaksQuorum(maybeDown, voters)
	if !possible {
		return false, false
	}

	confirmedBySurvivor := withoutLeader && breaksQuorum(maybeFailed, voters)
	return true, breaksQuorum(down, voters) || confirmedBySurvivor
}

// breaksQuorum reports whether the voters that are not down are too few for a quorum.
func breaksQuorum(down, voters []joiner.ID) bool {
	left := filter.Drop(voters, func(id joiner.ID) bool { return slices.Contains(down, id) })
	return len(voters) > 0 && len(left) <= len(voters)/2
}

// votersAt returns the voters according to the last span that began before t. If that span lists none, it returns the
// current voters.
func (a *analyzer) votersAt(t time.Time) (voters []joiner.ID) {
	if i := sort.Search(len(a.sortedSpans), func(i int) bool { return a.sortedSpans[i].From.After(t) }) - 1; i >= 0 && len(a.sortedSpans[i].Voters) > 0 {
		return a.sortedSpans[i].Voters
	}
	for _, m := range a.Members {
		if !m.Learner {
			voters = append(voters, m.ID)
		}
	}
	return voters
}

// outageOf returns a candidate as an outage with bounds on its duration. The second result reports whether the
// candidate certainly was an outage.
func (a *analyzer) outageOf(c *candidate) (_ Outage, proven bool) {
	o := Outage{Period: c.Period, AtLeast: c.longest.Length(), AtMost: c.Length(), Ongoing: !c.To.Before(a.Now) && !a.hasQuorumNow()}
	o.certainFrom = cmp.Or(c.longest.From, c.To)
	lengths := map[joiner.ID]time.Duration{}
	election := false
	for i := range c.intervals {
		if i.state == failed {
			lengths[i.member] = max(lengths[i.member], cmp.Or(i.length, i.possible.Length()))
		}
		lostLeader := i.state == leaderless && i.length == 0
		election = election || lostLeader
	}

	failedMembers := slices.Collect(maps.Keys(lengths))
	faultsSuffice := breaksQuorum(failedMembers, c.voters)
	// If all members were paused or stalled and no election followed, the leader cannot have been down while the others
	// ran, or they would have elected a new one. So the faults overlapped, and their durations are bounds for the
	// outage.
	if !election && len(lengths) >= max(len(c.voters), 2) {
		shortest := slices.Min(slices.Collect(maps.Values(lengths)))
		longest := slices.Max(slices.Collect(maps.Values(lengths)))
		if !o.Exact() && longest < c.Length() {
			o.AtLeast = max(shortest-keepaliveError/2, o.AtLeast)
			o.AtMost = min(longest+keepaliveError/2, o.AtMost)
		}
	}

	if o.Ongoing {
		o.AtMost = a.Now.Sub(o.From)
	}

	explainedByFaults := o.AtLeast > 0 && faultsSuffice
	isCertain := o.AtLeast >= MinStall || explainedByFaults
	return o, o.AtMost >= minOutage && isCertain
}
