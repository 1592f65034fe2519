package joiner

import (
	"cmp"
	"time"
)

// maxGap is the longest gap between two observations of one window. In a longer gap, a
// member may have answered unnoticed.
const maxGap = 15 * time.Second

// Ledger derives durations from single observations. The zero value is ready for use.
// It serves one Run and one cluster at a time.
type Ledger struct {
	last   time.Time
	teller teller
	tracks map[ID]track
}

// teller identifies the source of the replication progress. A new leader or term
// restarts the window.
type teller struct {
	cluster, leader ID
	term            uint64
}

type track struct {
	silentSince  time.Time // zero: not silent
	stalledSince time.Time // zero: progress unknown
	absentSince  time.Time // for an entry that has not started
	livedAt      time.Time // the last sign of life
	match        uint64
	followed     bool // at the last look, and maybe until the next one
}

// Times says when the facts of an observation were learned. A missing time means Now.
type Times struct {
	Now     time.Time        // the end of the observation
	Asked   map[ID]time.Time // when the addresses of a member were asked
	Matched map[ID]time.Time // when the leader first reported the present Match of a member
	Read    time.Time        // when the leader last reported the progress
	Aged    time.Time        // when the ages of the records of silence were known
}

func (at Times) read() time.Time {
	if at.Read.IsZero() {
		return at.Now
	}
	return at.Read
}

// of returns the time of one member.
func of(times map[ID]time.Time, id ID, missing time.Time) time.Time {
	if t, known := times[id]; known {
		return t
	}
	return missing
}

// Note sets how long each member has been silent and stalled, and how long an entry has
// not started. The caller sets what it observed now: Reached, Unclear, Match, Following
// and Receiving. A member counts as stalled only while the logs of a quorum grow.
func (l *Ledger) Note(at Times, c *Cluster) {
	now := at.Now
	src := teller{c.ID, c.Leader, c.Term}
	if src.cluster != l.teller.cluster || now.Sub(l.last) > maxGap {
		l.tracks = nil
	}
	counts := c.ProgressUnknown == "" && src == l.teller && l.quorumMoved(*c)
	next := make(map[ID]track, len(c.Members))
	for i := range c.Members {
		m := &c.Members[i]
		t, known := l.tracks[m.ID]
		// The window of a member that is being started begins when its host releases
		// the intent.
		t = t.note(at, *m, known && counts, !m.Started() && c.Intent.live() && sameURLs(c.Intent.PeerURLs, m.PeerURLs))
		next[m.ID] = t
		m.Health.Silent, m.Health.Stalled, m.Health.Unstarted = since(now, t.silentSince), 0, since(now, t.absentSince)
		if t.stalledSince.Equal(l.tracks[m.ID].stalledSince) { // two observations at least show that a log stands still
			m.Health.Stalled = since(at.read(), t.stalledSince)
		}
		m.Health.Recorded = t.recorded(at, c, m.ID)
	}
	l.last, l.teller, l.tracks = now, src, next
}

func (t track) note(at Times, m Member, counts, starting bool) track {
	now := at.Now
	switch {
	case starting:
		t.silentSince = now
	case m.Health.Reached != "" || m.Health.Unclear != "":
		t.silentSince = time.Time{}
	case t.silentSince.IsZero():
		t.silentSince = of(at.Asked, m.ID, now)
	}
	switch {
	case m.Health.Following || m.Health.Receiving:
		t.stalledSince = at.read()
	case !counts || t.followed || t.match != m.Health.Match:
		t.stalledSince = of(at.Matched, m.ID, at.read())
	}
	h := m.Health
	if m.Started() || h.Reached != "" || h.Unclear != "" || h.Receiving || t.match != h.Match || t.absentSince.IsZero() {
		t.absentSince = now
	}
	if h.showsLife() {
		t.livedAt = now
	}
	t.match, t.followed = h.Match, h.Following || h.Receiving
	return t
}

// recorded returns the age of a member's record when the leader last reported the match. This run may
// have had an answer since, and no right to delete the record.
func (t track) recorded(at Times, c *Cluster, id ID) Duration {
	f, found := c.silenceOf(id)
	start := cmp.Or(at.Aged, at.Now).Add(-time.Duration(f.Age))
	if !found || start.Before(t.livedAt) {
		return 0
	}
	return max(since(at.read(), start), 0)
}

// quorumMoved reports whether the logs of a quorum of voters have grown since the last
// observation.
func (l *Ledger) quorumMoved(c Cluster) bool {
	moved := 0
	for _, m := range c.Members {
		if t, known := l.tracks[m.ID]; known && !m.Learner && m.Health.Match > t.match {
			moved++
		}
	}
	return moved >= quorum(c.voters())
}

func since(now, start time.Time) Duration {
	if start.IsZero() {
		return 0
	}
	return Duration(now.Sub(start))
}
