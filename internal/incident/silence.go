package incident

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// outage is one loss of a peer as one witness has seen it, over one or more spans.
type outage struct {
	witness, peer joiner.ID
	Period
	onset          Period // the first span
	lasted         time.Duration
	still, refused bool
	held           bool // the host of the peer had the hold
}

func (t *teller) outages() (all []*outage) {
	for _, span := range t.all() {
		for _, l := range span.Lost {
			i := slices.IndexFunc(all, func(o *outage) bool {
				return o.witness == span.Member && o.peer == l.Peer && o.still && o.From.Equal(l.Since)
			})
			if i < 0 {
				onset := span.Period
				if !l.Since.IsZero() {
					onset = Period{l.Since, span.From}
				}
				i, all = len(all), append(all, &outage{witness: span.Member, peer: l.Peer, Period: onset, onset: onset})
			}
			o := all[i]
			if !l.Since.IsZero() { // the spans between are not kept
				o.lasted = max(o.lasted, longStall) + max(span.From.Sub(o.To), 0)
			}
			o.To, o.still = span.To, l.Still
			o.refused, o.held = o.refused || l.Refused, o.held || span.Held == l.Peer
			o.lasted += time.Duration(span.Unheard) / time.Duration(len(span.Lost))
		}
	}
	return all
}

// silence is the loss of one member as all others have seen it.
type silence struct {
	member  joiner.ID
	outages []*outage
	core    Period      // what they have in common
	keptBy  []joiner.ID // members that heard it all that time
	own     Span
	told    bool // its host has told of that time
}

// silenceAround joins an outage with those of the other witnesses.
func (t *teller) silenceAround(first *outage, all []*outage) silence {
	s := silence{member: first.peer, outages: []*outage{first}, core: first.Period}
	for _, id := range t.reporters() {
		if id == first.witness || id == s.member {
			continue
		}
		var best *outage
		for _, o := range all {
			fits := o.witness == id && o.peer == s.member && o.shares(s.core)
			if fits && (best == nil || o.overlap(s.core).Length() > best.overlap(s.core).Length()) {
				best = o
			}
		}
		if best != nil {
			s.outages, s.core = append(s.outages, best), s.core.overlap(best.Period)
		} else if seen, told := t.during(id, s.core); told && seen.heardAll() {
			s.keptBy = append(s.keptBy, id)
		}
	}
	s.own, s.told = t.during(s.member, s.core)
	return s
}

func (s Span) heardAll() bool {
	return len(s.Lost) == 0 && s.Unheard == 0 && s.End == nil && s.Started.IsZero() && !s.Hung
}

func (s silence) witnesses() (ids []joiner.ID) {
	for _, o := range s.outages {
		ids = append(ids, o.witness)
	}
	slices.Sort(ids)
	return ids
}

func (s silence) any(has func(*outage) bool) bool { return slices.ContainsFunc(s.outages, has) }

func (s silence) lasted() time.Duration {
	return slices.MinFunc(s.outages, func(a, b *outage) int { return cmp.Compare(a.lasted, b.lasted) }).lasted
}

// tellSilences looks for pauses first. A member that was paused finds all its connections broken, and must
// not count as a witness against the others.
func (t *teller) tellSilences() {
	left := slices.DeleteFunc(t.outages(), t.isOfJoin)
	slices.SortStableFunc(left, func(a, b *outage) int { return cmp.Compare(a.Length(), b.Length()) })
	left = t.withoutAbsent(left)
	for _, o := range left {
		if t.isOfAbsent(o) {
			continue
		}
		s := t.silenceAround(o, left)
		if evidence := s.pauseEvidence(); len(evidence) > 0 {
			told := t.beginSilence(s)
			told.concludePause(s.own)
			told.Evidence, told.absent = append(told.Evidence, evidence...), true
			told.quote(s.own, LoggedHeartbeat)
		}
	}
	left = t.withoutAbsent(left)
	for len(left) > 0 {
		s := t.widestSilence(left)
		mutual := false
		left = slices.DeleteFunc(left, func(o *outage) bool {
			returned := o.witness == s.member && slices.Contains(s.witnesses(), o.peer) && o.shares(s.core)
			mutual = mutual || returned
			return returned || slices.Contains(s.outages, o)
		})
		// A connection that is reset comes back at once.
		if felt := len(s.outages) > 1 || s.any(func(o *outage) bool { return o.still || o.lasted > 0 }); felt {
			t.explainSilence(s, mutual)
		}
	}
}

// widestSilence returns the one with the most witnesses at the time of the first outage: a member that is cut
// off has lost all others, but each of those only one.
func (t *teller) widestSilence(left []*outage) silence {
	widest := t.silenceAround(left[0], left)
	for _, o := range left[1:] {
		if o.peer != widest.member && o.shares(left[0].Period) {
			if s := t.silenceAround(o, left); len(s.outages) > len(widest.outages) {
				widest = s
			}
		}
	}
	return widest
}

func (t *teller) isOfAbsent(o *outage) bool {
	return t.storyOf(o.peer, o.onset, isAbsence) != nil || t.storyOf(o.witness, o.onset, isAbsence) != nil
}

// withoutAbsent leaves out the outages that are explained. They still tell how long an etcd was gone.
func (t *teller) withoutAbsent(all []*outage) []*outage {
	for _, o := range all {
		if s := t.storyOf(o.peer, o.onset, isAbsence); s != nil && s.Lasted == 0 && !s.Ongoing {
			s.lasted(o.lasted)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), t.isOfAbsent)
}

func (t *teller) beginSilence(s silence) *story {
	onset := s.outages[0].onset
	for _, o := range s.outages {
		if o.onset.Touches(onset) {
			onset = onset.overlap(o.onset)
		}
	}
	told := t.begin(s.member, onset.widened(longStall, -min(longStall, onset.Length())))
	told.reach, told.Window.To = s.core, s.core.To
	if s.told {
		told.reach = told.reach.union(s.own.Period)
	}
	told.Ongoing = s.any(func(o *outage) bool { return o.still }) && t.away(s.member)
	if !told.Ongoing {
		told.lasted(s.lasted())
	}
	told.note("%s lost the connection to it", list(t.named(s.witnesses())))
	for _, id := range s.witnesses() {
		seen, _ := t.during(id, onset)
		if l, found := seen.logged(LoggedLoss); found && told.Window.Touches(moment(l.Time)) {
			told.at(l.Time)
		}
	}
	return told
}

// pauseEvidence returns what shows that the member did not run. Only its host can tell that from a cut.
func (s silence) pauseEvidence() (evidence []string) {
	own, name := s.own, Member{s.member, s.own.Name}
	if !s.told || len(s.keptBy) > 0 {
		return nil
	}
	if direct := own.directPauseEvidence(max(s.lasted(), longStall) / 2); len(direct) > 0 {
		return direct
	}
	if len(s.outages) < 2 || own.unanswered() {
		return nil
	}
	switch led := own.Leader == own.Member; {
	case led && own.LateHeartbeats > 0:
		return []string{fmt.Sprintf("%s was the leader, and its own heartbeats were late: one that is cut off sends them on time", name)}
	case !led && !own.missedLeader() && max(s.lasted(), longStall) > 2*own.timeout():
		return []string{fmt.Sprintf("%s itself never missed the leader, as it would have if it had run behind a cut", name)}
	}
	return nil
}

func (t *teller) explainSilence(s silence, mutual bool) {
	told, own := t.beginSilence(s), s.own
	peers := t.named(s.witnesses())
	missedLeader := own.Leader != own.Member && own.NextLeader == own.Leader && own.missedLeader()
	// The peers of a paused machine send in vain, too, and it loses them all when it wakes.
	witness, _ := t.during(s.outages[0].witness, s.core)
	bothEndsRan := own.unanswered() && (len(peers) > 1 || witness.unanswered())
	switch {
	case t.removed(s.member) && !mutual:
		told.conclude(Removal, "%s fell silent, and has been removed", told.Member)
		told.absent = true
	case !mutual && s.any(func(o *outage) bool { return o.held }):
		told.conclude(Stop, "%s stopped while its host had the hold", told.Member)
		told.absent = true
	case bothEndsRan || mutual && (len(s.keptBy) > 0 || missedLeader):
		told.concludeCut(peers)
		if len(s.keptBy) > 0 {
			told.note("%s heard both ends all the time", list(t.named(s.keptBy)))
		}
		if own.unanswered() {
			told.noteUnanswered(own)
		}
		if missedLeader {
			told.note("it ran meanwhile: it missed the leader, which the others kept")
		}
	case len(peers) < 2 && !s.any(func(o *outage) bool { return o.refused }):
		told.conclude(Unknown, "%s lost the connection to %s", peers[0], told.Member)
		told.Member, told.Peers, told.Evidence = Member{}, append(peers, told.Member), nil
		told.note("too few hosts have told of that time to say which end failed, or the link between them")
	case s.told:
		told.conclude(Unknown, "%s was silent", told.Member)
		told.note("the counters of its host fit both a pause and a lost link")
	default:
		told.conclude(Unknown, "%s was silent", told.Member)
		if s.any(func(o *outage) bool { return o.refused }) {
			told.note("its host refused connections, so etcd did not run there")
		}
		told.note(toldNothing)
	}
}
