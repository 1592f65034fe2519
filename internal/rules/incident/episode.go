package incident

import (
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// episode is an unbroken run of spans in which some member missed a peer or its leader.
type episode struct {
	Period
	members []joiner.ID
	// views has the sum of the spans of each member that has reported.
	views map[joiner.ID]Span
	// affected is the period of those spans of a member that show the fault.
	affected map[joiner.ID]Period
	// absent has the members that are known not to have run.
	absent map[joiner.ID]*finding
}

// findSilences explains why members missed each other.
func (a *analyzer) findSilences() {
	for _, e := range a.episodes() {
		a.fill(e)
		silent := e.silentTimes()
		a.timeExit(e, silent)
		a.findPauses(e, silent)
		if !a.findPartitions(e, silent) {
			a.findUnexplained(e, silent)
		}
	}
	// A peer that is down for days is reported twice: when it is lost, and when it is back.
	for _, span := range a.all {
		for _, l := range span.Lost {
			if l.Since.IsZero() {
				continue
			}
			if f := a.findingOf(l.Peer, Period{l.Since, l.Since.Add(time.Minute)}, isAbsence); f != nil && !f.exited && span.From.After(f.reach.To) {
				f.Ongoing, f.Window.To = false, span.To
				f.setLength(span.middle().Sub(f.Time))
				a.extend(f, span.Period)
			}
		}
	}
}

func (a *analyzer) episodes() (all []*episode) {
	for _, span := range a.all {
		continues := len(all) > 0 && span.Touches(all[len(all)-1].Period)
		onlyReturns := len(span.Lost) > 0 && !slices.ContainsFunc(span.Lost, func(l Loss) bool { return l.Since.IsZero() })
		if !span.sawNetworkFault() || (onlyReturns && !continues) {
			continue
		}
		if !continues {
			all = append(all, &episode{Period: span.Period, affected: map[joiner.ID]Period{}})
		}
		e := all[len(all)-1]
		e.Period, e.members = e.union(span.Period), slices.Concat(e.members, span.Peers, []joiner.ID{span.Member})
		for _, l := range span.Lost {
			e.members = append(e.members, l.Peer)
		}
		e.members = slices.Compact(slices.Sorted(slices.Values(e.members)))
		if before, found := e.affected[span.Member]; found {
			span.From = before.From
		}
		e.affected[span.Member] = span.Period
	}
	return all
}

// fill adds the views, without the lost connections that an exit or a join explains.
func (a *analyzer) fill(e *episode) {
	e.views, e.absent = map[joiner.ID]Span{}, map[joiner.ID]*finding{}
	for _, id := range e.members {
		if f := a.findingOf(id, e.Period, isAbsence); f != nil {
			e.absent[id] = f
		}
	}
	for _, id := range e.members {
		view, reported := a.during(id, e.Period)
		view.Lost = slices.DeleteFunc(slices.Clone(view.Lost), func(l Loss) bool {
			return e.absent[l.Peer] != nil || (!l.Still && (a.isJoining(l.Peer, e.Period) || a.isJoining(id, e.Period)))
		})
		if reported && e.absent[id] == nil {
			e.views[id] = view
		}
	}
}

// others returns the members other than one whose views have something.
func (e *episode) others(than joiner.ID, has func(Span) bool) []joiner.ID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(e.views)), func(id joiner.ID) bool { return id == than || !has(e.views[id]) })
}

func (s Span) hasCounters() bool { return !s.Open }

func (s Span) lost(peer joiner.ID) bool {
	return slices.ContainsFunc(s.Lost, func(l Loss) bool { return l.Peer == peer })
}

func (s Span) lostAllPeers() bool {
	return len(s.Peers) > 1 && !slices.ContainsFunc(s.Peers, func(id joiner.ID) bool { return !s.lost(id) })
}

// witnesses returns the members that missed one, or nil if another has heard it all the time. A keepalive names
// no sender, so a member that misses some and has lost no connection may have missed any peer.
func (e *episode) witnesses(id joiner.ID) []joiner.ID {
	missed := e.others(id, func(s Span) bool { return s.lost(id) || (s.Unheard > 0 && len(s.Lost) == 0) })
	if len(missed) < len(e.others(id, Span.hasCounters)) {
		return nil
	}
	return missed
}

// isolated returns the one member that lost the connections to all its peers, or 0.
func (e *episode) isolated() joiner.ID {
	if found := e.others(0, Span.lostAllPeers); len(found) == 1 {
		return found[0]
	}
	return 0
}

// frozen returns the one member whose kernel neither answered its peers nor waited for an answer itself, or 0.
func (e *episode) frozen() joiner.ID {
	quiet := e.others(0, func(s Span) bool { return !s.unanswered() })
	if len(quiet) == 1 && len(e.views) > 2 && len(e.views) == len(e.members) {
		return quiet[0]
	}
	return 0
}

// keepaliveError is how much the count of missed keepalives may be off.
const keepaliveError = 4 * time.Second

// silentTimes returns for how long each member sent no keepalives. etcd sends them whatever its disk does.
//
// A member misses those of all silent peers. It does not miss its own silence, because its kernel keeps what
// arrives meanwhile. So with the total of all silences, a member was silent for the total less what it missed.
// If three members are paused for 15 s, each misses 30 s, and the total is 90 s / 2.
func (e *episode) silentTimes() map[joiner.ID]time.Duration {
	missed := map[joiner.ID]time.Duration{}
	var all, most time.Duration
	for _, id := range e.others(0, Span.hasCounters) {
		missed[id] = time.Duration(e.views[id].Unheard)
		if id == e.isolated() || id == e.frozen() { // whose kernels kept nothing
			missed[id] = 0
		}
		all, most = all+missed[id], max(most, missed[id])
	}
	total := most
	if len(missed) == len(e.members) && len(missed) > 1 {
		total = all / time.Duration(len(missed)-1)
	}
	// If a view is missing, or the counts fit no set of silences, assume the fewest faults.
	solved := len(missed) == len(e.members) && total >= most-keepaliveError/2
	total = max(total, most)
	silent, rest := map[joiner.ID]time.Duration{}, total
	for id, d := range missed {
		noise := keepaliveError
		// It may have missed less than another only because it has reported less.
		if missedLess := most-d > keepaliveError && (d > 0 || len(missed) < len(e.members)); missedLess {
			noise += max(e.To.Sub(e.views[id].To), 0) + most/20
			if !solved {
				noise += keepaliveError
			}
		}
		if total-d > noise {
			silent[id], rest = total-d, rest-(total-d)
		}
	}
	uncounted := slices.DeleteFunc(slices.Clone(e.members), func(id joiner.ID) bool { _, has := missed[id]; return has })
	if len(uncounted) == 1 && rest > 0 {
		silent[uncounted[0]] = rest
	}
	return silent
}

// timeExit gives an exit that no log shows the time at which its keepalives stopped.
func (a *analyzer) timeExit(e *episode, silent map[joiner.ID]time.Duration) {
	exits := a.findingsIn(e.Period, func(f *finding) bool { return f.exited })
	if len(exits) != 1 || exits[0].Exact || silent[exits[0].about] == 0 {
		return
	}
	f, witnesses := exits[0], e.others(0, func(s Span) bool { return s.Unheard > 0 })
	silentUntil := e.affected[slices.MaxFunc(witnesses, func(x, y joiner.ID) int { return int(e.views[x].Unheard - e.views[y].Unheard) })].To
	if !f.started.IsZero() {
		silentUntil = earlier(silentUntil, f.started)
	}
	f.Time = later(silentUntil.Add(-silent[f.about]), f.Window.From)
	if !f.started.IsZero() {
		f.setLength(max(f.started.Sub(f.Time), 0))
	}
}

// beginSilence adds a finding about a member that the others missed.
func (a *analyzer) beginSilence(e *episode, id joiner.ID, silent time.Duration) *finding {
	witnesses := e.witnesses(id)
	f := a.begin(id, e.Period)
	for _, witness := range witnesses {
		f.narrow(e.affected[witness])
	}
	own, reported := e.views[id]
	spans := a.byMember[id]
	noneSince := len(spans) == 0 || spans[len(spans)-1].To.Before(e.To)
	a.setOngoing(f, a.downToday(id) && (own.Open || (!reported && noneSince)))
	f.absent, e.absent[id] = true, f
	f.setLength(min(silent, e.Length()))
	switch {
	case len(witnesses) > 0 && silent > 0:
		f.addEvidence("%s got none of its keepalives for %s", list(a.named(witnesses)), about(f.Lasted))
	case len(witnesses) > 0:
		f.addEvidence("%s lost the connection to it", list(a.named(witnesses)))
	}
	return f
}
