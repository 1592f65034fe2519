package raftsim

import (
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
)

// moment changes whenever a server does, or a link between them. What depends on these alone is
// worked out once in a moment.
type moment struct {
	works, runs   uint64
	servers, mail int
	disturbed     time.Time
}

func (c *Cluster) moment() moment {
	now := moment{works: c.works, servers: len(c.servers), mail: len(c.mail), disturbed: c.disturbed}
	for _, s := range c.servers {
		if now.runs <<= 1; s.answers() {
			now.runs |= 1
		}
	}
	return now
}

// facts are what was worked out in a moment.
type facts struct {
	at               moment
	leader           *server
	settled, judged  bool
	followers        []uint64
	followersCounted bool
}

func (c *Cluster) facts() *facts {
	if now := c.moment(); now != c.known.at {
		c.known = facts{at: now, leader: c.newestLeader(), followers: c.known.followers[:0]}
	}
	return &c.known
}

// leader returns the leader with the newest term, or nil.
func (c *Cluster) leader() *server { return c.facts().leader }

// settled reports whether a leader with a quorum serves, and each server that runs follows it and
// has the whole log. A tick would then change nothing. It is left out, and a read needs no message.
func (c *Cluster) settled() bool {
	f := c.facts()
	if !f.judged {
		f.judged, f.settled = true, c.serves()
	}
	return f.settled
}

// followers returns the members that have the whole log of the leader.
func (c *Cluster) followers() []uint64 {
	f := c.facts()
	if f.followersCounted || f.leader == nil {
		return f.followers
	}
	f.followersCounted = true
	for _, m := range f.leader.list() {
		s := c.byID(uint64(m.ID))
		if s == nil || !s.answers() || !c.linked(s.url, f.leader.url) {
			continue
		}
		if last, err := s.disk.LastIndex(); err == nil && last >= f.leader.disk.applied {
			f.followers = append(f.followers, s.id)
		}
	}
	return f.followers
}

func (c *Cluster) serves() bool {
	leader := c.leader()
	if leader == nil || len(c.mail) > 0 || !c.brisk && c.parted() {
		return false
	}
	with := 0 // voters
	for _, s := range c.servers {
		switch {
		case !c.hears(s):
		case !s.follows(leader):
			return false
		case !s.isLearner():
			with++
		}
	}
	all, last := 0, leader.disk.applied
	behind := false
	leader.node.WithProgress(func(id uint64, kind etcd.ProgressType, p etcd.Progress) {
		if kind == etcd.ProgressTypePeer {
			all++
		}
		if s := c.byID(id); s != nil && c.hears(s) && (p.Match != last || p.State != etcd.StateReplicate) {
			behind = true
		}
	})
	return !behind && with >= quorum(all)
}

// hears reports whether a server has a link to the leader, or is that. There must be one.
func (c *Cluster) hears(s *server) bool {
	return s.answers() && (!c.parted() || s == c.leader() || c.linked(s.url, c.leader().url))
}

// follows reports whether a server has the whole log of the leader and knows it, and whether all
// know its name.
func (s *server) follows(leader *server) bool {
	last, err := s.disk.LastIndex()
	must(err)
	if !s.published() || last != leader.disk.applied || s.disk.applied != last {
		return false
	}
	status := s.node.BasicStatus()
	return status.Lead == leader.id && status.LeadTransferee == 0 && status.Term == leader.term()
}

// stuck reports whether a tick would change nothing because no server can become the leader: for
// each of them, too few of its voters answer.
func (c *Cluster) stuck() bool {
	if len(c.mail) > 0 {
		return false
	}
	for _, s := range c.servers {
		if s.answers() && (s.restless() || s.electable()) {
			return false
		}
	}
	return true
}

// restless reports whether a server that gets no message will change all the same: it gives up its
// leader, or ends.
func (s *server) restless() bool { return s.node.BasicStatus().Lead != 0 && !s.isLearner() || s.told() }

func (s *server) electable() bool {
	all, with := 0, 0
	for _, m := range s.list() {
		if m.Learner {
			continue
		}
		all++
		if o := s.c.byID(uint64(m.ID)); o != nil && o.answers() && (o == s || s.c.linked(s.url, o.url)) {
			with++
		}
	}
	return with >= quorum(all)
}
