package incident

import (
	"cmp"
	"slices"
	"time"
)

// DefaultTimeout is etcd's default election timeout.
const DefaultTimeout = time.Second

func (s Span) electionTimeout() time.Duration {
	if s.Timeout <= 0 {
		return DefaultTimeout
	}
	return time.Duration(s.Timeout)
}

// IsEventful reports whether anything unusual happened during the span. Such spans are stored and uploaded. The others
// are called quiet.
func (s Span) IsEventful() bool {
	network := s.lostItsLeader() || s.MissedKeepalives > 0 || s.sawSlowLink()
	slow := s.hasDiskStall() || s.isStarved() || s.isOverloaded()
	return s.IsSevere() || network || slow || len(s.Left)+len(s.Joined) > 0 || s.Defrag > 0
}

// IsSevere reports whether the span shows more than slowness. If the shared history is full, severe spans are kept in
// preference to those of a host that is merely slow all day.
func (s Span) IsSevere() bool {
	process := s.Exit != nil || !s.Started.IsZero() || s.Hung || s.Action != ""
	full := len(s.NoSpace) > 0 || s.Disarmed || s.DiskFull
	// The upper bound excludes the middle of a long silence, which would make every minute severe.
	briefPause := 0 < s.MissedKeepalives && time.Duration(s.MissedKeepalives) < 50*time.Second
	stalled := time.Duration(s.Syncs.Longest) >= longStall
	return process || full || len(s.Lost) > 0 || briefPause || s.LeaderChanges > 0 || len(s.Events) > 0 || stalled
}

// IsEvidenceFor reports whether a quiet span is relevant to an event that another host has reported.
func (s Span) IsEvidenceFor(other Span) bool {
	if other.Member == s.Member || other.Action != "" || !s.Touches(other.Period) {
		return false
	}
	affected := s.hasUnackedPackets() || len(s.RoundTrips) > 0
	bothAffected := other.IsEventful() && affected
	return other.IsSevere() || other.sawNetworkFault() || bothAffected
}

// longStall is the duration after which peers notice a stall: they miss the member's keepalives, and may close the
// connection. etcd has that read timeout in 3.4, and again since 3.5.37, 3.6.18 and 3.7.5, so every rule must work both
// with and without it.
const longStall = 5 * time.Second

// hasDiskStall reports whether the disk was slow compared with the election timeout. It caps the timeout at two
// seconds, because clients do not become more patient when the election timeout is raised.
func (s Span) hasDiskStall() bool {
	limit := min(s.electionTimeout(), 2*time.Second)
	return time.Duration(s.Syncs.Longest) >= limit || time.Duration(s.Syncs.Total) >= 5*limit
}

// isStarved reports whether etcd's CPU limit or other processes kept it from running for a long time. It ignores steal
// time, because a busy hypervisor steals that much in a minute without doing harm.
func (s Span) isStarved() bool {
	return time.Duration(max(s.Starved.Queued, s.Starved.Throttled)) >= longStall
}

// sawElection reports whether the leader changed or stepped down. It is false for a follower that has only reconnected
// to the same leader.
func (s Span) sawElection() bool {
	if s.Leader == s.Member {
		return s.LeaderChanges > 0 || s.Leaderless
	}
	return s.LeaderChanges > 0 && s.Leader != 0 && s.NextLeader != s.Leader
}

func (s Span) firstLogLine(topic Topic) (Line, bool) {
	i := slices.IndexFunc(s.Journal, func(l Line) bool { return l.Topic == topic })
	if i < 0 {
		return Line{}, false
	}
	return s.Journal[i], true
}

// hasUnackedPackets reports whether the host sent packets that were not acknowledged. A partition of three seconds
// causes more than six of them, because etcd has two streams to each peer, and the kernel retransmits a segment four
// times in that time. The counter includes the packets of all programs, so it is evidence only if etcd has noticed a
// problem too.
func (s Span) hasUnackedPackets() bool { return s.Unanswered >= 6 }

func (s Span) lostItsLeader() bool { return s.LeaderChanges > 0 || s.Leaderless }

func (s Span) wasLeader() bool { return s.Leader == s.Member }

func (s Span) sawSlowLink() bool { return len(s.RoundTrips) > 0 && s.hasUnackedPackets() }

func (s Span) sawNetworkFault() bool {
	stoppedAnswering := s.Hung && s.Started.IsZero()
	cutOffFromLeader := s.hasUnackedPackets() && s.lostItsLeader()
	return s.MissedKeepalives > 0 || len(s.Lost) > 0 || stoppedAnswering || s.Leaderless || s.sawSlowLink() || cutOffFromLeader
}

// missedKeepalivesOnly reports whether the member missed keepalives without losing a connection.
func (s Span) missedKeepalivesOnly() bool { return s.MissedKeepalives > 0 && len(s.Lost) == 0 }

// heardAllPeers reports whether the member ran throughout the span, and stayed in contact with all peers.
func (s Span) heardAllPeers() bool {
	return len(s.Lost) == 0 && s.MissedKeepalives == 0 && s.Exit == nil && s.Started.IsZero() && !s.StillHung
}

// hasLoadSurge reports whether the client load was far above the baseline, and higher than any small cluster normally
// needs.
func (s Span) hasLoadSurge() bool {
	seconds := max(s.Length().Seconds(), 10) // after a stall, the whole backlog arrives within a short span
	return float64(s.Requests)/seconds >= 200 || float64(s.Traffic)/seconds >= 1e6
}

// isOverloaded reports whether client load slowed the member down. It requires several symptoms, because any busy
// machine has some slow requests, and any client that disconnects causes failed ones.
func (s Span) isOverloaded() bool {
	if s.hasLoadSurge() {
		slowAndFailing := s.SlowApplies >= 5 && s.Failed > 0
		return s.SlowApplies >= 50 || slowAndFailing
	}
	manySlow := s.SlowApplies >= 20 && s.Failed > 0
	manyFailed := s.SlowApplies >= 10 && s.Failed >= 20
	return manySlow || manyFailed
}

// merge combines spans of one member into one. They must be sorted by time.
func merge(spans []Span) Span {
	if len(spans) == 0 {
		return Span{}
	}

	s := spans[0]
	s.Lost, s.Journal, s.Events = slices.Clip(s.Lost), slices.Clip(s.Journal), slices.Clip(s.Events)
	for _, next := range spans[1:] {
		s.To = next.To
		s.NextLeader = next.NextLeader
		s.StillHung = next.StillHung
		s.Hung = s.Hung || next.Hung
		s.Stopped = s.Stopped || next.Stopped
		s.Leaderless = s.Leaderless || next.Leaderless
		s.LockHolder = cmp.Or(s.LockHolder, next.LockHolder)
		s.Failure = cmp.Or(s.Failure, next.Failure)
		s.Closed = cmp.Or(s.Closed, next.Closed)
		s.Counts.add(next.Counts)
		s.Lost = append(s.Lost, next.Lost...)
		s.Journal = append(s.Journal, next.Journal...)
		s.Events = append(s.Events, next.Events...)
	}

	return s
}

func (c *Counts) add(next Counts) {
	c.LeaderChanges += next.LeaderChanges
	c.LateHeartbeats += next.LateHeartbeats
	c.MissedKeepalives += next.MissedKeepalives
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
