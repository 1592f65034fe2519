package incident

import (
	"cmp"
	"slices"
	"time"
)

// DefaultTimeout is etcd's default of the election timeout.
const DefaultTimeout = time.Second

func (s Span) timeout() time.Duration {
	if s.Timeout <= 0 {
		return DefaultTimeout
	}
	return time.Duration(s.Timeout)
}

// Eventful reports whether the span is worth keeping and sharing.
func (s Span) Eventful() bool {
	network := s.missedLeader() || s.Unheard > 0 || s.sawSlowLink()
	slow := s.stalls() || s.starves() || s.overloaded()
	return s.Grave() || network || slow || len(s.Left)+len(s.Joined) > 0 || s.Defrag > 0
}

// Grave reports whether the span should outlast those of a host that is merely slow all day.
func (s Span) Grave() bool {
	process := s.End != nil || !s.Started.IsZero() || s.Hung || s.Did != ""
	full := len(s.NoSpace) > 0 || s.Disarmed || s.DiskFull
	brieflyUnheard := 0 < s.Unheard && time.Duration(s.Unheard) < 50*time.Second // not each minute of a long silence
	stalled := time.Duration(s.Syncs.Longest) >= longStall
	return process || full || len(s.Lost) > 0 || brieflyUnheard || s.LeaderChanges > 0 || len(s.Events) > 0 || stalled
}

// BearsOn reports whether a quiet span is evidence about what another host has reported.
func (s Span) BearsOn(other Span) bool {
	if other.Member == s.Member || other.Did != "" || !s.Touches(other.Period) {
		return false
	}
	affected := s.unanswered() || len(s.RoundTrips) > 0
	return other.Grave() || other.sawNetworkFault() || (other.Eventful() && affected)
}

// longStall is one that the peers of a member notice: they miss its keepalives, and etcd 3.4 hangs up.
const longStall = 5 * time.Second

// stalls reports whether the disk was slow against the election timeout. A long timeout does not
// make clients more patient, so it counts as two seconds at most.
func (s Span) stalls() bool {
	limit := min(s.timeout(), 2*time.Second)
	return time.Duration(s.Syncs.Longest) >= limit || time.Duration(s.Syncs.Total) >= 5*limit
}

// starves reports whether etcd's own limits or its neighbours kept it from running for long. A busy
// hypervisor steals as much in a minute without harm.
func (s Span) starves() bool {
	return time.Duration(max(s.Starved.Queued, s.Starved.Throttled)) >= longStall
}

// sawElection is false for a follower that has only found its leader again.
func (s Span) sawElection() bool {
	if s.Leader == s.Member {
		return s.LeaderChanges > 0 || s.Leaderless
	}
	return s.LeaderChanges > 0 && s.Leader != 0 && s.NextLeader != s.Leader
}

func (s Span) logged(topic Topic) (Line, bool) {
	i := slices.IndexFunc(s.Journal, func(l Line) bool { return l.Topic == topic })
	if i < 0 {
		return Line{}, false
	}
	return s.Journal[i], true
}

// unanswered reports whether the host sent packets that got no acknowledgement. A partition of three seconds causes
// more than six: etcd has two streams to each peer, and the kernel repeats a segment four times in that time. They
// may be those of any program, so this is evidence only together with something that etcd has noticed.
func (s Span) unanswered() bool { return s.Unanswered >= 6 }

func (s Span) missedLeader() bool { return s.LeaderChanges > 0 || s.Leaderless }

func (s Span) led() bool { return s.Leader == s.Member }

func (s Span) sawSlowLink() bool { return len(s.RoundTrips) > 0 && s.unanswered() }

func (s Span) sawNetworkFault() bool {
	return s.Unheard > 0 || len(s.Lost) > 0 || (s.Hung && s.Started.IsZero()) || s.Leaderless || s.sawSlowLink() || (s.unanswered() && s.missedLeader())
}

func (s Span) heardAll() bool {
	return len(s.Lost) == 0 && s.Unheard == 0 && s.End == nil && s.Started.IsZero() && !s.Open
}

// surge reports whether clients asked for far more than usual, and for more than any small cluster needs.
func (s Span) surge() bool {
	seconds := max(s.Length().Seconds(), 10) // after a stall, a backlog arrives at once
	return float64(s.Requests)/seconds >= 200 || float64(s.Traffic)/seconds >= 1e6
}

// overloaded needs several signs, because a busy machine alone has some slow requests, and a client that
// disconnects leaves failed ones.
func (s Span) overloaded() bool {
	if s.surge() {
		return s.SlowApplies >= 50 || (s.SlowApplies >= 5 && s.Failed > 0)
	}
	return (s.SlowApplies >= 20 && s.Failed > 0) || (s.SlowApplies >= 10 && s.Failed >= 20)
}

// sum joins spans of one member, which are sorted by time.
func sum(spans []Span) Span {
	if len(spans) == 0 {
		return Span{}
	}
	s := spans[0]
	s.Lost, s.Journal, s.Events = slices.Clip(s.Lost), slices.Clip(s.Journal), slices.Clip(s.Events)
	for _, next := range spans[1:] {
		s.To, s.NextLeader, s.Open = next.To, next.NextLeader, next.Open
		s.Hung, s.Stopped, s.Leaderless = s.Hung || next.Hung, s.Stopped || next.Stopped, s.Leaderless || next.Leaderless
		s.Held, s.Failure, s.Closed = cmp.Or(s.Held, next.Held), cmp.Or(s.Failure, next.Failure), cmp.Or(s.Closed, next.Closed)
		s.Counts.add(next.Counts)
		s.Lost, s.Journal, s.Events = append(s.Lost, next.Lost...), append(s.Journal, next.Journal...), append(s.Events, next.Events...)
	}
	return s
}

func (c *Counts) add(next Counts) {
	c.LeaderChanges += next.LeaderChanges
	c.LateHeartbeats += next.LateHeartbeats
	c.Unheard += next.Unheard
	c.SlowApplies += next.SlowApplies
	c.Failed += next.Failed
	c.Requests += next.Requests
	c.Traffic += next.Traffic
	c.Unanswered += next.Unanswered
	c.IOWait += next.IOWait
	c.Syncs = Syncs{c.Syncs.Count + next.Syncs.Count, c.Syncs.Total + next.Syncs.Total, max(c.Syncs.Longest, next.Syncs.Longest)}
	c.Starved = Starvation{
		c.Starved.Queued + next.Starved.Queued, c.Starved.Throttled + next.Starved.Throttled,
		c.Starved.Stolen + next.Starved.Stolen, c.Starved.Memory + next.Starved.Memory,
	}
	if len(c.RoundTrips) == 0 {
		c.RoundTrips = next.RoundTrips
	}
}
