package simulator

import (
	"errors"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// The exported methods in this file change the membership. The parameter at is the member that receives the request. If at is 0,
// that is the leader, or a running voter if there is no leader. Without a quorum, a change times out.

// AddVoter adds a voter that is not started yet.
func (c *Cluster) AddVoter(at joiner.ID, peerURLs ...string) (joiner.ID, error) {
	return c.add(at, peerURLs, false)
}

// AddLearner adds a learner. etcd before 3.4 ignores that flag and adds a voter.
func (c *Cluster) AddLearner(at joiner.ID, peerURLs ...string) (joiner.ID, error) {
	return c.add(at, peerURLs, c.Version.hasLearners())
}

func (c *Cluster) add(id joiner.ID, peerURLs []string, learner bool) (joiner.ID, error) {
	at, err := c.server(id)
	if err == nil {
		err = c.checkAdd(at, learner)
	}
	if err != nil {
		return 0, err
	}
	return c.propose(change{what: adds, peerURLs: peerURLs, learner: learner})
}

// Remove removes a member. Its ID is never used again.
func (c *Cluster) Remove(at, id joiner.ID) error {
	server, err := c.server(at)
	if err == nil {
		err = c.checkRemove(server, id)
	}
	if err == nil {
		_, err = c.propose(change{what: removes, id: id})
	}
	return err
}

// Promote makes a learner a voter. The leader decides. A follower forwards the request,
// and retries until its timeout after most errors. The exceptions are that the member
// is not found, is not a learner or is not in sync (server.go, PromoteMember).
func (c *Cluster) Promote(at, id joiner.ID) error {
	server, err := c.server(at)
	switch {
	case err != nil:
		return err
	case !c.Version.hasLearners():
		return ErrUnknownMethod
	case c.proposer() == 0:
		return ErrTimeout
	}

	err = c.checkPromote(id)
	if err == nil {
		_, err = c.propose(change{what: promotes, id: id})
	}

	if errors.Is(err, ErrFewStarted) && server.ID != c.proposer() {
		return ErrTimeout
	}

	return err
}

// Update changes the peer URLs of a member. etcd checks only that no other member has
// them.
func (c *Cluster) Update(at, id joiner.ID, peerURLs ...string) error {
	_, err := c.server(at)
	if err == nil {
		_, err = c.propose(change{what: updates, id: id, peerURLs: peerURLs})
	}
	return err
}

// MoveLeader transfers the leadership (server.go, MoveLeader, since 3.3). If the new
// leader cannot vote now, the request times out.
func (c *Cluster) MoveLeader(to joiner.ID) error {
	switch m := c.Member(to); {
	case !c.Version.atLeast(3, 3, 0):
		return ErrUnknownMethod
	case m == nil || m.Learner:
		return ErrBadLeader
	case c.Leader == 0 || !m.votes():
		return ErrTimeout
	}
	c.Elect(to)
	return nil
}

// server returns the member that gets the request.
func (c *Cluster) server(id joiner.ID) (*Member, error) {
	if id == 0 {
		id = c.anyServer()
	}
	switch m := c.Member(id); {
	case m == nil || m.State != Healthy:
		return nil, ErrUnreachable
	case m.Learner:
		return nil, ErrNotSupported
	default:
		return m, nil
	}
}

func (c *Cluster) anyServer() joiner.ID {
	if c.Leader != 0 {
		return c.Leader
	}
	return c.candidate()
}

func (c *Cluster) checkCanCommit() error {
	if !c.HasQuorum() {
		return ErrTimeout
	}
	return nil
}

// change is a membership change in the log.
type change struct {
	what     byte
	id       joiner.ID
	peerURLs []string
	learner  bool
}

const (
	adds     = 'a'
	removes  = 'r'
	promotes = 'p'
	updates  = 'u'
)

// apply applies a committed change if it is still valid.
func (c *Cluster) apply(p change) (added joiner.ID, err error) {
	if err := c.checkApply(p); err != nil {
		return 0, err
	}

	switch p.what {
	case adds:
		m := c.newMember("", p.peerURLs)
		m.Learner = p.learner
		c.Members = append(c.Members, m)
		added = m.ID
	case removes:
		c.keepLeftover(c.Member(p.id))
		c.Members = slices.DeleteFunc(c.Members, func(m Member) bool { return m.ID == p.id })
	case promotes:
		c.Member(p.id).Learner = false
	case updates:
		c.Member(p.id).PeerURLs = p.peerURLs
	}

	c.settle()
	return added, nil
}

// checkApply is etcd's check when it applies a change (membership/cluster.go,
// ValidateConfigurationChange).
func (c *Cluster) checkApply(p change) error {
	m := c.Member(p.id)
	switch {
	case p.what == adds:
		return c.checkApplyAdd(p)
	case m == nil && c.wasRemoved(p.id) && c.Version.reportsRemoved():
		return ErrRemoved
	case m == nil:
		return ErrNotFound
	case p.what == promotes && !m.Learner:
		return ErrNotLearner
	case p.what == updates:
		return c.checkURLsFree(p.peerURLs, p.id)
	}

	return nil
}

func (c *Cluster) checkApplyAdd(p change) error {
	if err := c.checkURLsFree(p.peerURLs, 0); err != nil || !p.learner {
		return err
	}
	return c.checkRoomForLearner()
}

// A leader that has lost its quorum accepts proposals until it steps down. The client gets a timeout, but the change is
// applied later if the quorum returns under the same leader. Raft keeps only one such change.

func (c *Cluster) depose() {
	if c.Leader != 0 {
		c.deposed = c.Leader
		c.Leader = 0
		c.LeaderSince = 0
	}
}

// proposer returns the leader that accepts proposals, with or without a quorum.
func (c *Cluster) proposer() joiner.ID {
	if c.Leader != 0 {
		return c.Leader
	}
	steppedDown := c.Version.stepsDown() && c.LeaderSince >= electionTimeout
	if m := c.Member(c.deposed); m != nil && m.votes() && !steppedDown {
		return c.deposed
	}
	return 0
}

// propose applies a change now, or keeps it as pending.
func (c *Cluster) propose(p change) (joiner.ID, error) {
	if c.Leader != 0 {
		return c.apply(p)
	}
	if c.pending == nil && c.proposer() != 0 {
		c.pending = &p
	}
	return 0, ErrTimeout
}

// applyPending applies the pending change if the leader that accepted it is elected again. Any other leader discards it.
func (c *Cluster) applyPending() {
	p := c.pending
	c.pending = nil
	if p != nil && c.Leader == c.deposed {
		_, _ = c.apply(*p)
	}
}
