package joiner

import (
	"cmp"
	"time"
)

// maxObservationGap is the longest gap between two observations over which durations keep accumulating. During a longer
// gap, a member may have answered unnoticed.
const maxObservationGap = 15 * time.Second

// Ledger turns a series of observations into durations: how long each member has been unreachable, and how long it
// has made no progress. The zero value is ready for use. A Ledger serves one Run and one cluster at a time.
type Ledger struct {
	last       time.Time
	reportedBy progressSource
	timers     map[ID]memberTimers
	reused     []string // see Cluster.Reused
}

// progressSource identifies who reports the replication progress. A new leader or term restarts the measurement.
type progressSource struct {
	cluster, leader ID
	term            uint64
}

type memberTimers struct {
	unreachableSince time.Time // zero if the member is not unreachable
	stalledSince     time.Time // zero if its progress is unknown
	unstartedSince   time.Time // for an entry that has not started
	lastSignOfLife   time.Time // the last sign of life
	match            uint64
	wasCaughtUp      bool // it was caught up at the last observation, and may have been until the next one
}

// Times says when the facts of an observation were learned. A missing time means Now.
type Times struct {
	Now     time.Time        // the end of the observation
	Asked   map[ID]time.Time // when the addresses of a member were probed
	Matched map[ID]time.Time // when the leader first reported the current Match of a member
	Read    time.Time        // when the leader last reported the progress
	Aged    time.Time        // when the ages of the down-since records were read
}

func (t Times) progressReadAt() time.Time {
	if t.Read.IsZero() {
		return t.Now
	}
	return t.Read
}

// timeOf returns the time for one member. If there is none, it returns the parameter missing.
func timeOf(times map[ID]time.Time, id ID, missing time.Time) time.Time {
	if t, known := times[id]; known {
		return t
	}
	return missing
}

// Note adds an observation to the ledger, and sets how long each member has been unreachable, without progress
// (Stalled) and not started (Unstarted). The caller sets what it has just observed: Reached, Unclear, Stranger, Match,
// Following and Receiving. A member counts as stalled only while the logs of a quorum grow.
func (l *Ledger) Note(at Times, c *Cluster) {
	now := at.Now
	src := progressSource{c.ID, c.Leader, c.Term}
	if src.cluster != l.reportedBy.cluster || now.Sub(l.last) > maxObservationGap {
		l.timers = nil
	}

	if src.cluster != l.reportedBy.cluster {
		l.reused = nil
	}

	l.reused = c.withReusedURLs(l.reused)
	c.Reused = l.reused
	counts := c.ProgressUnknown == "" && src == l.reportedBy && l.quorumAdvanced(*c)
	next := make(map[ID]memberTimers, len(c.Members))
	for i := range c.Members {
		m := &c.Members[i]
		t, known := l.timers[m.ID]
		// For a member that is being started, the time as unreachable begins when its host releases the membership
		// lock.
		t = t.advance(at, *m, known && counts, !m.Started() && c.Lock.isInForce() && sameURLs(c.Lock.PeerURLs, m.PeerURLs))
		next[m.ID] = t
		m.Health.Unreachable, m.Health.Stalled, m.Health.Unstarted = since(now, t.unreachableSince), 0, since(now, t.unstartedSince)
		if t.stalledSince.Equal(l.timers[m.ID].stalledSince) { // it takes at least two observations to show that a log does not advance
			m.Health.Stalled = since(at.progressReadAt(), t.stalledSince)
		}
		m.Health.Recorded = t.downRecordAge(at, c, m.ID)
	}

	l.last = now
	l.reportedBy = src
	l.timers = next
}

func (t memberTimers) advance(at Times, m Member, counts, starting bool) memberTimers {
	now := at.Now
	switch {
	case starting:
		t.unreachableSince = now
	case m.Health.Reached != "" || m.Health.mayHaveAnswered():
		t.unreachableSince = time.Time{}
	case t.unreachableSince.IsZero():
		t.unreachableSince = timeOf(at.Asked, m.ID, now)
	}

	switch {
	case m.Health.Following || m.Health.Receiving:
		t.stalledSince = at.progressReadAt()
	case !counts || t.wasCaughtUp || t.match != m.Health.Match:
		t.stalledSince = timeOf(at.Matched, m.ID, at.progressReadAt())
	}

	h := m.Health
	if m.Started() || h.Reached != "" || h.mayHaveAnswered() || h.Receiving || t.match != h.Match || t.unstartedSince.IsZero() {
		t.unstartedSince = now
	}

	if h.showsLife() {
		t.lastSignOfLife = now
	}

	t.match = h.Match
	t.wasCaughtUp = h.Following || h.Receiving
	return t
}

// downRecordAge returns the age of a member's down-since record at the time when the leader last reported the match
// index. It returns zero if this run has seen a sign of life since the record was written. Such a record is obsolete,
// but may still exist, because this host may lack the permission to delete it.
func (t memberTimers) downRecordAge(at Times, c *Cluster, id ID) Duration {
	f, found := c.downRecordOf(id)
	start := cmp.Or(at.Aged, at.Now).Add(-time.Duration(f.Age))
	if !found || start.Before(t.lastSignOfLife) {
		return 0
	}
	return max(since(at.progressReadAt(), start), 0)
}

// quorumAdvanced reports whether the logs of a quorum of voters have grown since the last
// observation.
func (l *Ledger) quorumAdvanced(c Cluster) bool {
	moved := count(c.Members, func(m Member) bool {
		t, known := l.timers[m.ID]
		return known && !m.Learner && m.Health.Match > t.match
	})
	return moved >= quorum(c.voterCount())
}

func since(now, start time.Time) Duration {
	if start.IsZero() {
		return 0
	}
	return Duration(now.Sub(start))
}
