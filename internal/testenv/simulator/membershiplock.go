package simulator

import (
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

const lockTime = joiner.Duration(joiner.LockTime)

// Lock returns the current membership lock, or nil.
func (c *Cluster) Lock() *joiner.Lock { return c.intent }

// Claim takes the membership lock if it is free, or replaces the lock that has the same revision.
func (c *Cluster) Claim(i joiner.Lock) error {
	if err := c.checkCanCommit(); err != nil {
		return err
	}

	if i.Revision != c.lockRevision() {
		return ErrLockLost
	}

	c.revision++
	i.Revision = c.revision
	i.Lease = c.revision
	i.Left = lockTime
	c.intent = &i
	if i.Of != nil {
		b := i
		b.Lease, b.Left = 0, 0
		c.joinRecord = &b
	}

	return nil
}

// Forget deletes the join record, unless it has changed.
func (c *Cluster) Forget(i joiner.Lock) error {
	if err := c.checkCanCommit(); err != nil {
		return err
	}
	if c.joinRecord != nil && c.joinRecord.Revision == i.Revision {
		c.joinRecord = nil
	}
	return nil
}

func (c *Cluster) lockRevision() int64 {
	if c.intent == nil {
		return 0
	}
	return c.intent.Revision
}

// Renew resets the TTL of the membership lock that has this lease.
func (c *Cluster) Renew(i joiner.Lock) error {
	if err := c.checkCanCommit(); err != nil {
		return err
	}
	if c.intent == nil || c.intent.Lease != i.Lease {
		return ErrLockLost
	}
	renewed := *c.intent
	renewed.Left = lockTime
	c.intent = &renewed
	return nil
}

// Release deletes the membership lock that has this revision. It is not an error if there is none.
func (c *Cluster) Release(i joiner.Lock) error {
	if err := c.checkCanCommit(); err != nil {
		return err
	}
	if c.intent != nil && c.intent.Revision == i.Revision {
		c.intent = nil
	}
	return nil
}

// ageLock reduces the remaining TTL of the membership lock. Only a leader expires leases. A new leader resets each lease to
// its full TTL (lease/lessor.go, Promote), which only extends it. That is not simulated.
func (c *Cluster) ageLock(d time.Duration) {
	if c.intent == nil || c.Leader == 0 {
		return
	}
	older := *c.intent
	older.Left -= joiner.Duration(d)
	c.intent = &older
	if older.Left <= 0 {
		c.intent = nil
	}
}
