package simulator

import "github.com/sttts/elastic-etcd/joiner"

// A leader that has lost its quorum accepts proposals until it steps down. The client gets a timeout, but the change is
// applied later if the quorum returns under the same leader. Raft keeps only one such change.

func (c *Cluster) depose() {
	if c.Leader != 0 {
		c.deposed, c.Leader, c.LeaderSince = c.Leader, 0, 0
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
