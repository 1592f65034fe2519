package simulator

import (
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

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
