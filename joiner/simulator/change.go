package simulator

import (
	"errors"

	"github.com/sttts/elastic-etcd/joiner"
)

// The methods in this file change the membership. The parameter at is the member that receives the request. If at is 0,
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
