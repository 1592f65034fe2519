package raftsim

import (
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
)

// stateStamp changes whenever a server or a link between servers does. Anything that depends only on these is cached
// for as long as the stamp stays the same.
type stateStamp struct {
	workCount, answering uint64
	servers, inFlight    int
	disturbed            time.Time
}

func (c *Cluster) stateStamp() stateStamp {
	now := stateStamp{workCount: c.workCount, servers: len(c.servers), inFlight: len(c.inFlight), disturbed: c.lastEvent}
	for _, s := range c.servers {
		now.answering <<= 1
		if s.isAnswering() {
			now.answering |= 1
		}
	}
	return now
}

// facts caches what has been computed for one stateStamp.
type facts struct {
	stamp                 stateStamp
	leader                *server
	settled, settledKnown bool
	caughtUp              []uint64
	caughtUpKnown         bool
}

func (c *Cluster) facts() *facts {
	if now := c.stateStamp(); now != c.cachedFacts.stamp {
		c.cachedFacts = facts{stamp: now, leader: c.newestLeader(), caughtUp: c.cachedFacts.caughtUp[:0]}
	}
	return &c.cachedFacts
}

// leader returns the leader with the newest term, or nil.
func (c *Cluster) leader() *server { return c.facts().leader }

// isSettled reports whether there is a leader with a quorum, and each server that is connected to it has the whole
// log. A tick would then change nothing, so it is skipped, and a read needs no message.
func (c *Cluster) isSettled() bool {
	f := c.facts()
	if !f.settledKnown {
		f.settledKnown, f.settled = true, c.computeSettled()
	}
	return f.settled
}

// caughtUpMembers returns the members that are connected to the leader and have all entries that it has applied.
func (c *Cluster) caughtUpMembers() []uint64 {
	f := c.facts()
	if f.caughtUpKnown || f.leader == nil {
		return f.caughtUp
	}

	f.caughtUpKnown = true
	for _, m := range f.leader.memberList() {
		s := c.byID(uint64(m.ID))
		if s == nil || !s.isAnswering() || !c.linked(s.url, f.leader.url) {
			continue
		}
		if last, err := s.disk.LastIndex(); err == nil && last >= f.leader.disk.applied {
			f.caughtUp = append(f.caughtUp, s.id)
		}
	}

	return f.caughtUp
}

// computeSettled is isSettled without the cache.
func (c *Cluster) computeSettled() bool {
	leader := c.leader()
	simulatesPartitionInFull := !c.brisk && c.hasNetworkFault()
	if leader == nil || len(c.inFlight) > 0 || simulatesPartitionInFull {
		return false
	}

	caughtUpVoters := 0
	for _, s := range c.servers {
		switch {
		case !c.reachesLeader(s):
		case !s.isInSyncWith(leader):
			return false
		case !s.isLearner():
			caughtUpVoters++
		}
	}

	all := 0
	last := leader.disk.applied
	behind := false
	leader.node.WithProgress(func(id uint64, kind etcd.ProgressType, p etcd.Progress) {
		if kind == etcd.ProgressTypePeer {
			all++
		}
		lags := p.Match != last || p.State != etcd.StateReplicate
		if s := c.byID(id); s != nil && c.reachesLeader(s) && lags {
			behind = true
		}
	})

	return !behind && caughtUpVoters >= quorum(all)
}

// reachesLeader reports whether a server answers, and is the leader or is connected to it. The cluster must have a
// leader.
func (c *Cluster) reachesLeader(s *server) bool {
	if !s.isAnswering() {
		return false
	}
	return !c.hasNetworkFault() || s == c.leader() || c.linked(s.url, c.leader().url)
}

// isInSyncWith reports whether the server has applied the leader's whole log, knows the leader and its term, and has
// published its name and client URL.
func (s *server) isInSyncWith(leader *server) bool {
	last, err := s.disk.LastIndex()
	must(err)
	if !s.isPublished() || last != leader.disk.applied || s.disk.applied != last {
		return false
	}
	status := s.node.BasicStatus()
	return status.Lead == leader.id && status.LeadTransferee == 0 && status.Term == leader.term()
}

// isStuck reports whether a tick would change nothing because no server can become the leader: none of them reaches a
// quorum of its voters.
func (c *Cluster) isStuck() bool {
	if len(c.inFlight) > 0 {
		return false
	}
	for _, s := range c.servers {
		if s.isAnswering() && s.mayChangeOnTick() {
			return false
		}
	}
	return true
}

// changesWithoutMessages reports whether a server will change its state even if it receives no message: it is a voter
// that will give up on its leader, or it will exit because it was removed.
func (s *server) changesWithoutMessages() bool {
	isVoterWithLeader := s.node.BasicStatus().Lead != 0 && !s.isLearner()
	return isVoterWithLeader || s.learnsOfRemoval()
}

func (s *server) mayChangeOnTick() bool { return s.changesWithoutMessages() || s.isElectable() }

// isElectable reports whether the server reaches a quorum of the voters that it knows.
func (s *server) isElectable() bool {
	all, reachable := 0, 0
	for _, m := range s.memberList() {
		if m.Learner {
			continue
		}
		all++
		o := s.c.byID(uint64(m.ID))
		if o == nil || !o.isAnswering() {
			continue
		}
		if o == s || s.c.linked(s.url, o.url) {
			reachable++
		}
	}

	return reachable >= quorum(all)
}
