package incident

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Tell returns the incidents that end after since, the oldest first. members are those of today, and
// empty if they are unknown. Of several spans of a member with the same beginning, the longest counts.
func Tell(spans []Span, members []joiner.Member, since time.Time) []Incident {
	t := newTeller(spans, members, since)
	// Each rule leaves out what an earlier one has explained: the end of a member is also a silence,
	// and a silence also an election.
	t.tellMembership()
	t.tellEnds()
	t.tellFull()
	t.tellDefragmentations()
	t.tellLinksDown()
	t.tellSilences()
	t.tellMissedKeepalives()
	t.tellCuts()
	t.tellStalls()
	t.tellElections()

	var told []Incident
	for _, s := range t.stories {
		if s.Ongoing || !s.Window.To.Before(since) {
			told = append(told, s.Incident)
		}
	}
	slices.SortStableFunc(told, func(a, b Incident) int { return a.Time.Compare(b.Time) })
	return told
}

// teller has the evidence, and the stories so far.
type teller struct {
	spans   map[joiner.ID][]Span // by time
	marks   []Span
	names   map[joiner.ID]string
	members []joiner.Member
	stories []*story
}

// story is an incident with what it explains.
type story struct {
	Incident
	about joiner.ID
	// reach is the period in which it explains what else happened to that member.
	reach Period
	// absent: the member took no part, so that its losses say nothing about the others.
	absent bool
}

// lookBack is how far before an incident its evidence may lie.
const lookBack = 10 * time.Minute

func newTeller(spans []Span, members []joiner.Member, since time.Time) *teller {
	t := &teller{spans: map[joiner.ID][]Span{}, names: map[joiner.ID]string{}, members: members}
	spans = slices.DeleteFunc(slices.Clone(spans), func(s Span) bool { return s.To.Before(since.Add(-lookBack)) })
	slices.SortStableFunc(spans, func(a, b Span) int { return cmp.Or(a.From.Compare(b.From), b.To.Compare(a.To)) })
	for _, s := range spans {
		own := t.spans[s.Member]
		switch {
		case s.Did != "":
			t.marks = append(t.marks, s)
		case len(own) == 0 || !own[len(own)-1].From.Equal(s.From):
			t.spans[s.Member] = append(own, s)
		}
		t.names[s.Member] = cmp.Or(s.Name, t.names[s.Member])
		for _, l := range s.Lost {
			t.names[l.Peer] = cmp.Or(t.names[l.Peer], l.Name)
		}
	}
	for _, m := range members {
		t.names[m.ID] = cmp.Or(m.Name, t.names[m.ID])
	}
	return t
}

func (t *teller) reporters() []joiner.ID { return slices.Sorted(maps.Keys(t.spans)) }

// all returns the spans of all members.
func (t *teller) all() (spans []Span) {
	for _, id := range t.reporters() {
		spans = append(spans, t.spans[id]...)
	}
	return spans
}

func (t *teller) member(id joiner.ID) Member { return Member{id, t.names[id]} }

func (t *teller) named(ids []joiner.ID) (members []Member) {
	for _, id := range ids {
		members = append(members, t.member(id))
	}
	slices.SortStableFunc(members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return members
}

func (t *teller) removed(id joiner.ID) bool {
	return len(t.members) > 0 && !slices.ContainsFunc(t.members, func(m joiner.Member) bool { return m.ID == id })
}

// away reports whether a member takes no part today.
func (t *teller) away(id joiner.ID) bool {
	serves := slices.ContainsFunc(t.members, func(m joiner.Member) bool {
		return m.ID == id && (m.Health.QuorumConfirmed || m.Health.Following && m.Health.Reached != "")
	})
	return !serves && !t.removed(id)
}

// during returns what a member has seen in a period as one span, and whether it has told anything.
func (t *teller) during(id joiner.ID, p Period) (sum Span, told bool) {
	for _, s := range t.spans[id] {
		switch {
		case s.From.After(p.To):
			return sum, told
		case s.To.Before(p.From) || !s.shares(p):
		case told:
			sum = sum.plus(s)
		default:
			sum, told = s, true
		}
	}
	return sum, told
}

// plus joins a span and a later one.
func (s Span) plus(next Span) Span {
	s.To, s.NextLeader, s.Open = next.To, next.NextLeader, next.Open
	s.Hung, s.Stopped, s.Leaderless = s.Hung || next.Hung, s.Stopped || next.Stopped, s.Leaderless || next.Leaderless
	s.LeaderChanges += next.LeaderChanges
	s.LateHeartbeats += next.LateHeartbeats
	s.Unheard += next.Unheard
	s.Defrag += next.Defrag
	s.Unanswered += next.Unanswered
	s.IOWait += next.IOWait
	s.Syncs = Syncs{s.Syncs.Count + next.Syncs.Count, s.Syncs.Total + next.Syncs.Total, max(s.Syncs.Longest, next.Syncs.Longest)}
	s.Starved = Starvation{
		s.Starved.Queued + next.Starved.Queued, s.Starved.Throttled + next.Starved.Throttled,
		s.Starved.Stolen + next.Starved.Stolen, s.Starved.Memory + next.Starved.Memory,
	}
	if len(s.RoundTrips) == 0 {
		s.RoundTrips = next.RoundTrips
	}
	s.Lost = slices.Concat(s.Lost, next.Lost)
	for _, l := range next.Journal {
		if _, has := s.logged(l.Topic); !has {
			s.Journal = append(slices.Clip(s.Journal), l)
		}
	}
	return s
}

// marked reports whether elastic-etcd has done something in a period, on the host of a member or, for 0, on any.
func (t *teller) marked(did Cause, by joiner.ID, p Period) (at time.Time, found bool) {
	for _, m := range slices.Backward(t.marks) {
		if m.Did == did && (by == 0 || m.Member == by) && m.Touches(p) {
			return m.From, true
		}
	}
	return at, false
}

// storyOf returns the first story that explains what happened to a member in a period, or nil.
func (t *teller) storyOf(id joiner.ID, p Period, fits func(*story) bool) *story {
	for _, s := range t.stories {
		if s.about == id && fits(s) && s.reach.shares(p) {
			return s
		}
	}
	return nil
}

func isAbsence(s *story) bool { return s.absent }

// begin adds a story about a member, which began within onset.
func (t *teller) begin(id joiner.ID, onset Period) *story {
	s := &story{about: id, reach: onset, Incident: Incident{Member: t.member(id), Window: onset, Time: onset.middle()}}
	t.stories = append(t.stories, s)
	return s
}

// lasted sets the duration, which also rules out a late beginning.
func (s *story) lasted(d time.Duration) {
	s.Lasted = d
	if latest := s.Window.To.Add(-d); !s.Exact && latest.Before(s.Time) {
		s.Time = Period{s.Window.From, later(latest, s.Window.From)}.middle()
	}
}

// at sets the exact time, unless an earlier one is known.
func (s *story) at(exact time.Time) {
	if !s.Exact || exact.Before(s.Time) {
		s.Time, s.Exact = exact, true
	}
}

// quote adds what the journal of a span has on some topics, and takes the time from it.
func (s *story) quote(of Span, topics ...Topic) {
	for _, topic := range topics {
		if l, found := of.logged(topic); found && s.Window.widened(longStall, 0).Touches(Period{l.Time, l.Time.Add(time.Duration(l.Took))}) {
			s.at(l.Time)
			s.note("the journal of %s has: %s", Member{of.Member, of.Name}, l.Text)
		}
	}
}

func (t *teller) hasAlarm(id joiner.ID) bool {
	return slices.ContainsFunc(t.members, func(m joiner.Member) bool { return m.ID == id && slices.Contains(m.Alarms, "NOSPACE") })
}
