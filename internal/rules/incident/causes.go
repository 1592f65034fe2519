package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// explainOutage sets the causes of an outage, which are the findings that can account for its duration. If they affect
// too few members to break the quorum, it adds a finding with an unknown cause.
func (a *analyzer) explainOutage(o *Outage) {
	voters := a.votersAt(o.middle())
	causes := a.candidateCauses(*o, voters)
	slices.SortStableFunc(causes, func(a, b *finding) int { return cmp.Compare(a.Member.String(), b.Member.String()) })
	affectsAllMembers := func(f *finding) bool { return f.memberID == 0 || f.Cause == LostLink || f.Cause == FullDatabase }
	if !slices.ContainsFunc(causes, affectsAllMembers) && !faultsBreakQuorum(causes, voters) {
		f := a.addFinding(0, o.Period)
		f.conclude(Unknown, "etcd had no working leader, and the history does not show why")
		if len(causes) > 0 {
			f.Summary = "another member failed in a way that the history does not show"
		}
		f.Peers = a.membersByName(voters)
		f.Ongoing = o.Ongoing
		f.Election = true
		f.Time, f.Exact = o.From, o.Exact()
		causes = append(causes, f)
	}

	o.Causes = nil
	for _, f := range causes {
		f.InOutage = true
		if o.Exact() && !f.Exact && f.Time.After(o.From) && f.Window.Touches(moment(o.From.Add(time.Second))) {
			f.Time = o.From
		}
		if f.Cause.IsPlanned() {
			f.Remedy = plannedRemedy
		}
		o.Causes = append(o.Causes, f.Incident)
	}

	a.summarize(o, len(voters))
}

// candidateCauses returns the findings that may have caused an outage. It omits those that may merely have happened at
// about the same time: a partition of a member that had a leader during the outage, and a pause of a member that was
// running during the outage. If the remaining causes are enough to break the quorum, it also omits all partitions, and
// all faults without an exact time.
func (a *analyzer) candidateCauses(o Outage, voters []joiner.ID) []*finding {
	ranWithoutLeader := func(f *finding) bool {
		memberSpan, _ := a.mergedSpan(f.memberID, f.scope)
		return memberSpan.leaderlessIn(o.Period) >= o.AtLeast/2
	}

	causes := a.findingsIn(o.Period, func(f *finding) bool {
		switch {
		case f.Cause == LostLink && f.Exact:
			return f.explains(o) && ranWithoutLeader(f)
		case f.Cause == Paused && f.InOutage: // two outages fell between the same two samples
			return f.explains(o) && !ranWithoutLeader(f)
		}
		return f.explains(o)
	})

	// On a busy host, many short delays add up to the length of an outage. They did not cause it if the member was waiting
	// for peers that were not running.
	if slices.ContainsFunc(causes, isAbsence) {
		causes = slices.DeleteFunc(causes, func(f *finding) bool {
			wasOnlySlow := f.memberID != 0 && !f.wasNotRunning && f.Cause != LostLink && f.Longest < MinStall
			return wasOnlySlow && ranWithoutLeader(f)
		})
	}

	isUntimed := func(f *finding) bool { return !f.Exact && !f.exited }
	isOfNetwork := func(f *finding) bool { return f.Cause == LostLink || f.memberID == 0 }
	ofMembers := filter.Drop(causes, isOfNetwork)
	for _, fewer := range [][]*finding{filter.Drop(ofMembers, isUntimed), ofMembers} {
		if faultsBreakQuorum(fewer, voters) {
			return fewer
		}
	}

	return causes
}

func faultsBreakQuorum(causes []*finding, voters []joiner.ID) bool {
	var down []joiner.ID
	for _, f := range causes {
		down = append(down, f.memberID)
	}
	return breaksQuorum(down, voters)
}

// explains reports whether a finding that overlaps an outage can be one of its causes. For most causes, the finding
// must have kept its member down for at least half of the outage.
func (f *finding) explains(o Outage) bool {
	switch {
	case len(o.Causes) > 0: // the cause is already known: a full database or closed client ports
		return f.Cause == o.Causes[0].Cause
	case f.Cause == FullDatabase || f.Cause == Unreachable:
		return false
	case f.Exact && f.Time.After(o.To):
		return false
	case f.exited && f.Cause.IsPlanned() && f.beganAfterOnset(o): // as the stop for a recovery or a restore does
		return false
	case f.exited:
		return f.restartedAt.IsZero() || f.restartedAt.After(o.From.Add(-time.Second))
	case f.Cause == LostLink || f.Cause == Overload:
		return true
	case f.Exact && f.Lasted > 0 && !f.Ongoing && f.Time.Add(f.Lasted+keepaliveError).Before(o.middle()):
		return false
	case f.memberID == 0:
		return f.Cause == Unknown && !f.Election
	case !f.Exact && !f.Ongoing && f.Lasted > 2*o.AtMost: // it lasted much longer, so it must overlap the outage no matter when it began
		return Period{f.scope.To.Add(-f.Lasted), f.scope.From.Add(f.Lasted)}.Touches(o.Period)
	case f.wasNotRunning:
		return f.Lasted == 0 || f.Ongoing || f.Lasted >= o.AtLeast/2
	}

	return f.Lasted >= max(o.AtLeast/2, time.Second)
}

// beganAfterOnset reports whether an outage had certainly lasted for a while when the finding began.
func (f *finding) beganAfterOnset(o Outage) bool {
	began := f.Window.From
	if f.Exact {
		began = f.Time
	}
	return began.Sub(o.certainFrom) > minOutage
}

// pluralSummaries has the summary for a cause that affected several members at the same time.
var pluralSummaries = map[Cause]string{
	Stop: "%s were stopped", Restart: "%s were restarted", Killed: "%s were killed, crashed or lost power", Paused: "%s were paused",
	OutOfMemory: "%s ran out of memory", SlowDisk: "the disks of %s stalled", FullDisk: "the disks of %s were full",
	FullDatabase: "the databases of %s reached their quota", Removal: "%s left the cluster", Unreachable: "the client ports of %s were closed",
}

// summarize sets the summary and the remedies of an outage. Members with the same cause share one clause and one
// remedy.
func (a *analyzer) summarize(o *Outage, voters int) {
	var clauses []string
	for i, first := range o.Causes {
		same := func(c Incident) bool {
			canMerge := pluralSummaries[c.Cause] != "" || c.Summary == first.Summary
			return c.Cause == first.Cause && canMerge
		}
		if slices.ContainsFunc(o.Causes[:i], same) {
			continue
		}
		var members []Member
		for _, c := range o.Causes[i:] {
			if same(c) && !slices.Contains(members, c.Member) {
				members, first.Window = append(members, c.Member), first.Window.union(c.Window)
			}
		}
		if len(members) > 1 {
			first.Summary = fmt.Sprintf(pluralSummaries[first.Cause]+" at the same time", joinNames(members))
			first.Member = Member{}
			first.Peers = members
		}
		if len(members) > voters/2 && len(members) > 1 && !first.Cause.IsPlanned() && first.Cause != FullDatabase {
			first.Remedy = advice.Of("%s %s", sharedRemedy, first.Remedy)
		}
		if o.Exact() && !first.Cause.IsPlanned() {
			first.Window = o.Period
			first.Exact = false
		}
		clauses, o.Remedies = append(clauses, first.Summary), append(o.Remedies, a.withCommand(first).Remedy)
	}

	o.Summary, o.Remedies = strings.Join(clauses, ", and "), slices.CompactFunc(o.Remedies, advice.Advice.Equal)
	c := o.Causes[0]
	memberWasDown := c.Member.ID != 0 && c.Cause != FullDatabase && c.Cause != Unreachable
	if c.Cause == LostLink || memberWasDown {
		o.Summary += ", so there was no quorum"
	}
}
