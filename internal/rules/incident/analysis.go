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

// Input is the data to analyze.
type Input struct {
	// Spans may be in any order. If several spans of a member have the same start time, the longest is used.
	Spans []Span
	// Members are the current members. The list is empty if they are unknown.
	Members []joiner.Member
	// Recovery is the marker of the cluster's last recovery, or the zero value.
	Recovery joiner.RecoveryMarker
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
	a.explainEpisodes()
	a.findStalls()
	a.findElections()

	inWindow := func(p Period, ongoing bool) bool {
		endsLateEnough := ongoing || !p.To.Before(in.Window.From)
		beginsEarlyEnough := in.Window.To.IsZero() || !p.From.After(in.Window.To)
		return endsLateEnough && beginsEarlyEnough
	}

	for _, f := range a.findings {
		if f.neverReturned {
			f.Lasted, f.Longest = 0, 0
		}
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

// analyzer holds the indexed spans, and the findings so far.
type analyzer struct {
	Input
	sortedSpans []Span // sorted by time, without the annotations
	byMember    map[joiner.ID][]Span
	annotations []Span
	names       map[joiner.ID]string
	findings    []*finding
	// byHour indexes the findings by the hours of their scope, because a month may have tens of thousands of them.
	byHour map[int64][]*finding
}

// finding is an incident, together with the state that the analysis needs in order to attribute symptoms to it.
type finding struct {
	Incident
	memberID joiner.ID // the affected member, or 0 if the finding is not about a single member
	// scope is the period in which other symptoms of that member are attributed to this finding.
	scope Period
	// wasNotRunning is set if the member was not running. Connections to it that were lost then say nothing about its
	// peers.
	wasNotRunning bool
	// neverReturned is set if the member was silent until its removal. Its peers count missed keepalives only until they
	// drop the connection, so the length of the finding is just a lower bound.
	neverReturned bool
	// exited is set if etcd exited. If etcd has started again, the next field has the time of that start.
	exited      bool
	restartedAt time.Time
	// alarmCleared is the period in which the NOSPACE alarm was cleared.
	alarmCleared Period
	// portClosed is the period in which a client port was certainly closed.
	portClosed Period
}

const (
	// maxAge limits the work that a span with a forged time can cause.
	maxAge = 400 * 24 * time.Hour
	// lookBack is how long before the window the analysis begins, because an earlier fault may still have an effect.
	lookBack = 31 * 24 * time.Hour
)

func newAnalyzer(in Input) *analyzer {
	a := &analyzer{Input: in, byMember: map[joiner.ID][]Span{}, names: map[joiner.ID]string{}, byHour: map[int64][]*finding{}}
	spans := filter.Drop(in.Spans, func(s Span) bool { return s.To.Before(in.Window.From.Add(-lookBack)) })
	slices.SortStableFunc(spans, func(a, b Span) int { return cmp.Or(a.From.Compare(b.From), b.To.Compare(a.To)) })
	for _, s := range spans {
		switch own := a.byMember[s.Member]; {
		case s.Action != "":
			a.annotations = append(a.annotations, s)
		case len(own) == 0 || !own[len(own)-1].From.Equal(s.From):
			a.byMember[s.Member], a.sortedSpans = append(own, s), append(a.sortedSpans, s)
		}
		a.names[s.Member] = cmp.Or(s.Name, a.names[s.Member])
		for _, l := range s.Lost {
			a.names[l.Peer] = cmp.Or(a.names[l.Peer], l.Name)
		}
	}

	for _, m := range in.Members {
		a.names[m.ID] = cmp.Or(m.Name, a.names[m.ID])
	}

	return a
}

// membersWithSpans returns the members for which there are spans.
func (a *analyzer) membersWithSpans() []joiner.ID { return slices.Sorted(maps.Keys(a.byMember)) }

func (a *analyzer) member(id joiner.ID) Member { return Member{id, a.names[id]} }

func (a *analyzer) membersByName(ids []joiner.ID) (members []Member) {
	for _, id := range ids {
		members = append(members, a.member(id))
	}
	slices.SortStableFunc(members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return members
}

// currentMember returns the current state of a member, or the zero value if it is not in the member list.
func (a *analyzer) currentMember(id joiner.ID) joiner.Member {
	if i := slices.IndexFunc(a.Members, func(m joiner.Member) bool { return m.ID == id }); i >= 0 {
		return a.Members[i]
	}
	return joiner.Member{}
}

func (a *analyzer) isRemoved(id joiner.ID) bool {
	return len(a.Members) > 0 && a.currentMember(id).ID == 0
}

// isDownNow reports whether a member is still in the member list, but is not healthy now.
func (a *analyzer) isDownNow(id joiner.ID) bool {
	h := a.currentMember(id).Health
	caughtUp := h.Following && h.Reached != ""
	serves := h.QuorumConfirmed || caughtUp
	return !serves && !a.isRemoved(id)
}

func (a *analyzer) hasQuorumNow() bool {
	return slices.ContainsFunc(a.Members, func(m joiner.Member) bool { return m.Health.QuorumConfirmed })
}

// spansIn returns the spans of a member that overlap a period.
func (a *analyzer) spansIn(id joiner.ID, p Period) (found []Span) {
	own := a.byMember[id]
	for i := sort.Search(len(own), func(i int) bool { return !own[i].To.Before(p.From) }); i < len(own) && !own[i].From.After(p.To); i++ {
		if own[i].overlapsClearly(p) {
			found = append(found, own[i])
		}
	}
	return found
}

// mergedSpan merges the spans of a member that overlap a period. The second result is false if there are none.
func (a *analyzer) mergedSpan(id joiner.ID, p Period) (_ Span, reported bool) {
	spans := a.spansIn(id, p)
	return merge(spans), len(spans) > 0
}

// plannedAt returns when elastic-etcd last performed an action within a period, on the host of the given member. If
// that ID is 0, any host counts.
func (a *analyzer) plannedAt(action Cause, member joiner.ID, p Period) (at time.Time, found bool) {
	for i := sort.Search(len(a.annotations), func(i int) bool { return a.annotations[i].From.After(p.To) }) - 1; i >= 0 && a.annotations[i].Touches(p); i-- {
		m := a.annotations[i]
		hostMatches := member == 0 || m.Member == member
		if m.Action == action && hostMatches {
			return m.From, true
		}
	}
	return at, false
}

// addFinding adds a finding about a member. The incident began at some time within the given period.
func (a *analyzer) addFinding(id joiner.ID, onset Period) *finding {
	f := &finding{memberID: id, scope: onset, Member: a.member(id), Window: onset, Time: onset.middle()}
	a.findings = append(a.findings, f)
	a.extendScope(f, onset)
	return f
}

func (a *analyzer) extendScope(f *finding, p Period) {
	f.scope = f.scope.union(p)
	for hour := range f.scope.hours() {
		if !slices.Contains(a.byHour[hour], f) {
			a.byHour[hour] = append(a.byHour[hour], f)
		}
	}
}

// setOngoing sets whether the member is still down. If it is, the finding's scope extends to the present, so that it
// explains all later symptoms too.
func (a *analyzer) setOngoing(f *finding, ongoing bool) {
	f.Ongoing = ongoing
	if ongoing && a.Now.After(f.scope.To) {
		a.extendScope(f, moment(a.Now))
	}
}

// findingsIn returns the findings that match and whose scope overlaps a period.
func (a *analyzer) findingsIn(p Period, matches func(*finding) bool) (found []*finding) {
	for hour := range p.hours() {
		for _, f := range a.byHour[hour] {
			if f.scope.overlapsClearly(p) && matches(f) && !slices.Contains(found, f) {
				found = append(found, f)
			}
		}
	}
	return found
}

// findingOf returns the first finding about a member that matches and whose scope overlaps a period, or nil.
func (a *analyzer) findingOf(id joiner.ID, p Period, matches func(*finding) bool) *finding {
	return cmp.Or(a.findingsIn(p, func(f *finding) bool { return f.memberID == id && matches(f) })...)
}

func isAbsence(f *finding) bool { return f.wasNotRunning }

func hasCause(c Cause) func(*finding) bool { return func(f *finding) bool { return f.Cause == c } }

// setLength sets the duration. If the estimated start time is too late for an incident of that length to fit into its
// window, it moves the estimate earlier.
func (f *finding) setLength(d time.Duration) {
	f.Lasted, f.Longest = d, d
	if latest := f.Window.To.Add(-d); !f.Exact && latest.Before(f.Time) {
		f.Time = Period{f.Window.From, later(latest, f.Window.From)}.middle()
	}
}

// setTime sets the exact start time, unless an earlier exact time is already known.
func (f *finding) setTime(exact time.Time) {
	if !f.Exact || exact.Before(f.Time) {
		f.Time = exact
		f.Exact = true
	}
}

// narrowWindow intersects the finding's window with a period in which another host observed the same event.
func (f *finding) narrowWindow(p Period) {
	if f.Window.Touches(p) {
		f.Window = f.Window.overlap(p)
	}
	if !f.Exact {
		f.Time = f.Window.middle()
	}
}

// quoteLog adds the span's log lines on the given topics to the evidence, and takes the exact time from them.
func (f *finding) quoteLog(span Span, topics ...Topic) {
	for _, topic := range topics {
		if l, found := span.firstLogLine(topic); found && f.Window.widened(longStall, 0).Touches(l.period()) {
			f.setTime(l.Time)
			f.addEvidence("the log of %s says: %s", Member{span.Member, span.Name}, l.Text)
		}
	}
}
