package incident

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// state is the condition of a member at some time.
type state int

const (
	serving    state = iota // it runs and has a leader, so the cluster has a quorum
	leaderless              // it runs and has no leader, or it is the leader and sends no heartbeats
	failed                  // it is stopped, paused or stalled
)

// interval is a time that a member spent in a state.
type interval struct {
	member joiner.ID
	state  state
	// The exact times are often unknown, so two periods bound the interval: "possible" contains it, and "certain" is
	// contained in it. The second is empty if no moment is known to belong to the interval.
	possible, certain Period
	// length is set if the duration was measured. The start time may still be unknown.
	length time.Duration
}

// change is a change of a member's state at some time within a period.
type change struct {
	Period
	to state
}

// MinStall is the shortest stall that counts as downtime. Clients wait out shorter ones without an error.
const MinStall = 3 * time.Second

// intervals returns what is known about the states of all members.
func (a *analyzer) intervals() (all []interval) {
	for _, id := range a.membersWithSpans() {
		all = append(all, a.downtimes(id)...)
	}

	for _, span := range a.sortedSpans {
		ranThroughout := span.Exit == nil && span.Started.IsZero()
		stateIsKnown := len(span.Events) > 0 || ranThroughout
		if !span.StillHung && stateIsKnown {
			all = append(all, interval{member: span.Member, state: serving, possible: span.Period})
		}
		for _, l := range span.Events {
			if time.Duration(l.Took) < MinStall {
				continue
			}
			stall := interval{span.Member, failed, l.period().widened(time.Second/2, time.Second/2), l.period(), time.Duration(l.Took)}
			all = append(all, stall)
			if l.Topic == LoggedHeartbeat {
				stall.state = leaderless
				all = append(append(all, stall), a.stalledWithLeader(span, stall)...)
			}
		}
	}

	for _, f := range a.findings {
		all = append(all, a.unloggedDowntimes(f)...)
	}

	return all
}

// stalledWithLeader returns a copy of a leader's stall for each peer that did not notice it. A running follower would
// have noticed the missing heartbeats, so such a peer must have stalled too.
func (a *analyzer) stalledWithLeader(leader Span, stall interval) (found []interval) {
	noticedIn := stall.certain.widened(0, -leader.electionTimeout()/2)
	for _, id := range leader.Peers {
		peer, reported := a.mergedSpan(id, stall.certain)
		elected := filter.Keep(peer.Events, func(l Line) bool { return l.Topic == LoggedLeader })
		noticed := slices.ContainsFunc(peer.Events, func(l Line) bool { return l.Took == 0 && noticedIn.Touches(moment(l.Time)) })
		covered := reported && !peer.StillHung && peer.overlap(noticedIn).Length() == noticedIn.Length() && len(elected) >= peer.LeaderChanges
		// A starved leader may not know yet that it has been replaced.
		electedEarlier := len(elected) > 0 && elected[len(elected)-1].Time.Before(noticedIn.From)
		followedAnother := electedEarlier && peer.NextLeader != leader.Member
		expectedHeartbeats := covered && !followedAnother
		if expectedHeartbeats && !noticed && stall.length > 3*leader.electionTimeout() {
			stall.member = id
			stall.state = failed
			found = append(found, stall)
		}
	}

	return found
}

// unloggedDowntimes returns the pauses and stalls that appear in the counters but not in the log. Their duration is
// known, but their exact time is not.
func (a *analyzer) unloggedDowntimes(f *finding) []interval {
	mayStall := f.Cause == SlowDisk || f.Cause == Paused || f.Cause == Unknown
	stalled := mayStall && f.Longest >= MinStall
	wasDown := f.wasNotRunning || stalled
	if f.memberID == 0 || f.exited || !wasDown {
		return nil
	}

	logged := map[Topic]time.Duration{}
	own, _ := a.mergedSpan(f.memberID, f.scope)
	for _, l := range own.Events {
		logged[l.Topic] += time.Duration(l.Took)
		if l.Took > 0 && logged[l.Topic] >= f.Longest-keepaliveError {
			return nil
		}
	}

	certain := own.Closed // between the first and the last sample that got no answer
	if f.Ongoing || a.isRemoved(f.memberID) {
		return []interval{{member: f.memberID, state: failed, possible: Period{f.scope.From, later(a.Now, f.scope.To)}, certain: certain}}
	}

	return []interval{{f.memberID, failed, f.scope, certain, f.Longest}}
}

// downtimes returns the intervals in which a member was not serving, derived from its exits, starts and elections.
func (a *analyzer) downtimes(id joiner.ID) (found []interval) {
	last := change{}
	spans := a.byMember[id]
	changeTo := func(next change) {
		if last.to != serving {
			found = append(found, interval{member: id, state: last.to, possible: Period{last.From, next.To}, certain: Period{last.To, next.From}})
		}
		last = next
	}

	for _, span := range spans {
		for _, next := range span.changes(last.to) {
			if next.to != last.to {
				changeTo(next)
			}
		}
	}

	// The last sample confirms the state up to its time.
	end := spans[len(spans)-1].To
	if a.isDownNow(id) || a.isRemoved(id) {
		changeTo(change{Period: Period{end, later(end, a.Now)}})
	} else {
		changeTo(change{Period: Period{end, later(end, earlier(end.Add(time.Minute), a.Now))}})
	}

	return found
}

// changes returns the state changes within a span. It takes them from etcd's log if the log shows as many elections as
// the counters, and otherwise from the counters.
func (s Span) changes(before state) (all []change) {
	elected := 0
	exited := false
	for i, l := range s.Events {
		// A leader that shuts down first transfers its leadership and logs the new leader. That does not mean that it
		// is serving again.
		lastExit := exited && !slices.ContainsFunc(s.Events[i:], func(l Line) bool { return l.Topic.IsExit() })
		beforeRestart := s.Started.IsZero() || l.Time.Before(s.Started.Add(-time.Second))
		shuttingDown := lastExit && beforeRestart
		switch {
		case shuttingDown:
		case l.Topic == LoggedLeader:
			all = append(all, change{moment(l.Time), serving})
			elected++
		case l.Topic == LoggedNoLeader: // a member notices this only after one to two election timeouts
			all = append(all, change{moment(l.Time).widened(2*s.electionTimeout(), 0), leaderless})
		case l.Topic.IsExit():
			all = append(all, change{moment(l.Time), failed})
			exited = true
		}
	}

	started := !s.Started.IsZero()
	if s.Exit != nil && !exited {
		all = append(all, change{s.exitBounds(), failed})
	}

	if started && !exited && s.Started.After(s.From.Add(-2*time.Second)) {
		all = append(all, change{moment(later(s.Started, s.From)), leaderless})
	}

	slices.SortStableFunc(all, func(a, b change) int { return a.To.Compare(b.To) })
	// Writes resume shortly after an election. Add that delay only after sorting, because a new leader may be lost
	// again immediately.
	for i := range all {
		if all[i].to == serving {
			all[i].Period = all[i].widened(0, time.Second/2)
		}
	}

	if elected < s.LeaderChanges {
		all = []change{{s.Period, leaderless}, {s.Period, serving}}
	}

	// The state in the sample at the end of the span takes precedence.
	reached := before
	rest := s.Period
	if len(all) > 0 {
		reached = all[len(all)-1].to
		rest.From = all[len(all)-1].From
	}

	startedAndAnswers := started && !s.Hung
	keptAnswering := !started && s.Exit == nil && !s.StillHung && len(s.Voters) > 0
	hasLeader := startedAndAnswers || keptAnswering
	switch {
	case s.Leaderless && reached != leaderless:
		all = append(all, change{rest, leaderless})
	case !s.Leaderless && hasLeader && reached != serving:
		all = append(all, change{rest, serving})
	}

	return all
}

// leaderlessFor returns how long the member had no leader, according to its log.
func (s Span) leaderlessFor() time.Duration { return s.leaderlessIn(s.Period) }

func (s Span) leaderlessIn(p Period) (total time.Duration) {
	var since time.Time
	for _, l := range append(slices.Clip(s.Events), Line{Topic: LoggedLeader, Time: s.To}) {
		if l.Topic == LoggedLeader && !since.IsZero() {
			total += max(p.overlap(Period{since, l.Time}).Length(), 0)
			since = time.Time{}
		} else if l.Topic == LoggedNoLeader {
			since = l.Time
		}
	}
	return total
}
