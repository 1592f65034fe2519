package incident

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// analyzer has the evidence, and the findings so far.
type analyzer struct {
	Input
	all      []Span // by time, without the marks
	byMember map[joiner.ID][]Span
	marks    []Span
	names    map[joiner.ID]string
	findings []*finding
	// byHour indexes the findings by their reach, because a month may have tens of thousands.
	byHour map[int64][]*finding
}

// finding is an incident with what it explains.
type finding struct {
	Incident
	about joiner.ID
	// reach is the period in which it explains what else happened to that member.
	reach Period
	// absent reports that the member did not run, so that the peers it lost say nothing about those.
	absent bool
	// exited is set for an exit of etcd, and started once it has started again.
	exited  bool
	started time.Time
	// disarmed is the period in which the alarm of a full database was cleared.
	disarmed Period
	// closed is the period in which a client port was certainly closed.
	closed Period
}

const (
	// maxAge bounds the work for a span with a forged time.
	maxAge = 400 * 24 * time.Hour
	// lookBack is how long before the window a fault may have begun that still has an effect in it.
	lookBack = 31 * 24 * time.Hour
)

func newAnalyzer(in Input) *analyzer {
	a := &analyzer{Input: in, byMember: map[joiner.ID][]Span{}, names: map[joiner.ID]string{}, byHour: map[int64][]*finding{}}
	spans := slices.DeleteFunc(slices.Clone(in.Spans), func(s Span) bool { return s.To.Before(in.Window.From.Add(-lookBack)) })
	slices.SortStableFunc(spans, func(a, b Span) int { return cmp.Or(a.From.Compare(b.From), b.To.Compare(a.To)) })
	for _, s := range spans {
		switch own := a.byMember[s.Member]; {
		case s.Did != "":
			a.marks = append(a.marks, s)
		case len(own) == 0 || !own[len(own)-1].From.Equal(s.From):
			a.byMember[s.Member], a.all = append(own, s), append(a.all, s)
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

func (a *analyzer) reporters() []joiner.ID { return slices.Sorted(maps.Keys(a.byMember)) }

func (a *analyzer) member(id joiner.ID) Member { return Member{id, a.names[id]} }

func (a *analyzer) named(ids []joiner.ID) (members []Member) {
	for _, id := range ids {
		members = append(members, a.member(id))
	}
	slices.SortStableFunc(members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return members
}

// today returns a member as it is today, and the zero value if it is not listed.
func (a *analyzer) today(id joiner.ID) joiner.Member {
	if i := slices.IndexFunc(a.Members, func(m joiner.Member) bool { return m.ID == id }); i >= 0 {
		return a.Members[i]
	}
	return joiner.Member{}
}

func (a *analyzer) removed(id joiner.ID) bool { return len(a.Members) > 0 && a.today(id).ID == 0 }

// downToday reports whether a member takes no part today.
func (a *analyzer) downToday(id joiner.ID) bool {
	h := a.today(id).Health
	serves := h.QuorumConfirmed || (h.Following && h.Reached != "")
	return !serves && !a.removed(id)
}

func (a *analyzer) quorumToday() bool {
	return slices.ContainsFunc(a.Members, func(m joiner.Member) bool { return m.Health.QuorumConfirmed })
}

// spansIn returns the spans of a member that overlap a period.
func (a *analyzer) spansIn(id joiner.ID, p Period) (found []Span) {
	own := a.byMember[id]
	for i := sort.Search(len(own), func(i int) bool { return !own[i].To.Before(p.From) }); i < len(own) && !own[i].From.After(p.To); i++ {
		if own[i].shares(p) {
			found = append(found, own[i])
		}
	}
	return found
}

// during returns the sum of what a member has recorded in a period, and whether there is anything.
func (a *analyzer) during(id joiner.ID, p Period) (_ Span, reported bool) {
	spans := a.spansIn(id, p)
	return sum(spans), len(spans) > 0
}

// marked returns when elastic-etcd last did something in a period, on the host of a member or, for 0, on any.
func (a *analyzer) marked(did Cause, by joiner.ID, p Period) (at time.Time, found bool) {
	for i := sort.Search(len(a.marks), func(i int) bool { return a.marks[i].From.After(p.To) }) - 1; i >= 0 && a.marks[i].Touches(p); i-- {
		if m := a.marks[i]; m.Did == did && (by == 0 || m.Member == by) {
			return m.From, true
		}
	}
	return at, false
}

// begin adds a finding about a member, which began within onset.
func (a *analyzer) begin(id joiner.ID, onset Period) *finding {
	f := &finding{about: id, reach: onset, Incident: Incident{Member: a.member(id), Window: onset, Time: onset.middle()}}
	a.findings = append(a.findings, f)
	a.extend(f, onset)
	return f
}

// extend adds a period to the reach of a finding.
func (a *analyzer) extend(f *finding, p Period) {
	f.reach = f.reach.union(p)
	for hour := range f.reach.hours() {
		if !slices.Contains(a.byHour[hour], f) {
			a.byHour[hour] = append(a.byHour[hour], f)
		}
	}
}

// setOngoing lets the absence of a member that is still down explain what has happened since.
func (a *analyzer) setOngoing(f *finding, ongoing bool) {
	if f.Ongoing = ongoing; ongoing && a.Now.After(f.reach.To) {
		a.extend(f, moment(a.Now))
	}
}

// findingsIn returns the findings that fit and reach into a period.
func (a *analyzer) findingsIn(p Period, fits func(*finding) bool) (found []*finding) {
	for hour := range p.hours() {
		for _, f := range a.byHour[hour] {
			if f.reach.shares(p) && fits(f) && !slices.Contains(found, f) {
				found = append(found, f)
			}
		}
	}
	return found
}

// findingOf returns the first finding about a member that fits and reaches into a period, or nil.
func (a *analyzer) findingOf(id joiner.ID, p Period, fits func(*finding) bool) *finding {
	return cmp.Or(a.findingsIn(p, func(f *finding) bool { return f.about == id && fits(f) })...)
}

func isAbsence(f *finding) bool { return f.absent }

func hasCause(c Cause) func(*finding) bool { return func(f *finding) bool { return f.Cause == c } }

// setLength also rules out a late beginning.
func (f *finding) setLength(d time.Duration) {
	f.Lasted, f.Longest = d, d
	if latest := f.Window.To.Add(-d); !f.Exact && latest.Before(f.Time) {
		f.Time = Period{f.Window.From, later(latest, f.Window.From)}.middle()
	}
}

// setTime sets the exact time, unless an earlier one is known.
func (f *finding) setTime(exact time.Time) {
	if !f.Exact || exact.Before(f.Time) {
		f.Time, f.Exact = exact, true
	}
}

// narrow takes a period in which another host has seen the same event.
func (f *finding) narrow(p Period) {
	if f.Window.Touches(p) {
		f.Window = f.Window.overlap(p)
	}
	if !f.Exact {
		f.Time = f.Window.middle()
	}
}

// quote adds what the log of a span has on some topics, and takes the time from it.
func (f *finding) quote(of Span, topics ...Topic) {
	for _, topic := range topics {
		if l, found := of.logged(topic); found && f.Window.widened(longStall, 0).Touches(l.period()) {
			f.setTime(l.Time)
			f.addEvidence("the log of %s has: %s", Member{of.Member, of.Name}, l.Text)
		}
	}
}
