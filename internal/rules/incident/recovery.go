package incident

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// recoveryOutage returns the outage that a recovery ended. The other rules cannot find it, because the lost members never
// upload their samples, and the survivor's samples alone look like a partition followed by a stop of the only voter.
func (a *analyzer) recoveryOutage() (o Outage, found bool) {
	down := a.downtimeAround(a.Recovery.Member, a.Recovery.Time)
	if len(down) == 0 {
		return o, false
	}

	last := down[len(down)-1]
	o.Period = Period{down[0].possible.From, last.possible.To}
	// While the survivor was not running, the others may still have had a quorum.
	certainFrom := a.Recovery.Time
	if i := slices.IndexFunc(down, func(i interval) bool { return i.state == leaderless }); i >= 0 {
		certainFrom = earlier(certainFrom, down[i].certain.From)
	}

	o.AtMost = o.Period.Length()
	o.AtLeast = min(max(last.certain.To.Sub(certainFrom), 0), o.AtMost)
	return o, true
}

// downtimeAround returns the consecutive intervals in which a member was not serving at the time t.
func (a *analyzer) downtimeAround(id joiner.ID, t time.Time) []interval {
	if len(a.byMember[id]) == 0 {
		return nil
	}

	all := a.downtimes(id)
	at := moment(t).widened(0, time.Second) // the recovery marker has whole seconds
	first := slices.IndexFunc(all, func(i interval) bool { return i.possible.Touches(at) })
	if first < 0 {
		return nil
	}

	continues := func(n int) bool { return n > 0 && n < len(all) && all[n].possible.From.Equal(all[n-1].certain.To) }
	end := first + 1
	for continues(first) {
		first--
	}

	for continues(end) {
		end++
	}

	return all[first:end]
}

// explainRecovery attributes an outage to the members that the recovery left behind.
func (a *analyzer) explainRecovery(o *Outage) {
	var lost []joiner.ID
	spans := a.spansIn(a.Recovery.Member, o.Period)
	for _, id := range a.Recovery.Barred { // this includes the members that earlier recoveries left behind
		if slices.ContainsFunc(spans, func(s Span) bool { return slices.Contains(s.Voters, id) || slices.Contains(s.Peers, id) }) {
			lost = append(lost, id)
		}
	}

	f := a.addFinding(0, o.Period)
	f.conclude(Unknown, "all members except %s were lost", a.member(a.Recovery.Member))
	f.Peers, f.Time, f.Exact = a.membersByName(lost), o.From, o.Exact()
	f.Remedy = nil
	if len(lost) > 0 {
		f.addEvidence("the recovery left %s behind", joinNames(f.Peers))
	}

	faults := a.findingsIn(o.Period, func(f *finding) bool {
		return slices.Contains(lost, f.memberID) && f.wasNotRunning
	})

	for _, cause := range append(faults, f) {
		cause.InOutage = true
		o.Causes = append(o.Causes, cause.Incident)
	}

	o.Summary = f.Summary + ", so there was no quorum until the cluster was recovered"
	o.Remedies = advice.Texts("Check what the lost hosts had in common, such as a hypervisor, storage or power, and keep their replacements apart.")
}
