package simulator

import (
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Kill stops the process of a member. Its addresses refuse connections.
func (c *Cluster) Kill(id joiner.ID) { c.setState(id, Dead) }

// Freeze suspends the process of a member.
func (c *Cluster) Freeze(id joiner.ID) { c.setState(id, Frozen) }

// CutOff disconnects a member from the network.
func (c *Cluster) CutOff(id joiner.ID) { c.setState(id, CutOff) }

// Part partitions a member from the other members. Hosts still reach it.
func (c *Cluster) Part(id joiner.ID) { c.setState(id, Parted) }

func (c *Cluster) setState(id joiner.ID, s State) {
	m := c.Member(id)
	if m == nil || m.State == Unstarted || m.State == s || m.State == Dead {
		return
	}
	m.State = s
	m.Since = 0
	c.settle()
}

// Thaw resumes a frozen member, or ends its partition. Connections that no peer has dropped keep their age.
func (c *Cluster) Thaw(id joiner.ID) {
	m := c.Member(id)
	if m == nil || !m.frozenOrPartitioned() {
		return
	}

	leader := c.Member(c.Leader)
	if leader == nil {
		leader = m
	}

	if !c.Active(leader, m) {
		m.Up = 0
	}

	m.State = Healthy
	m.Since = 0
	c.settle()
}

func (m *Member) frozenOrPartitioned() bool {
	return m.State == Frozen || m.State == CutOff || m.State == Parted
}

// isStopped reports whether the member has no process.
func (m *Member) isStopped() bool { return m.State == Unstarted || m.State == Dead }

// Start starts the process of a member that has its data. A member that never ran joins
// successfully. Join simulates how that can fail.
func (c *Cluster) Start(id joiner.ID) {
	m := c.Member(id)
	if m == nil || !m.isStopped() {
		return
	}

	if m.Log == NoLog {
		m.Log = Behind
	}

	if m.Name == "" {
		m.Name = Name(int(m.ID))
	}

	m.State = Healthy
	m.Since = 0
	m.Up = 0
	c.settle()
}

// Pass advances the time. Connections age, running members catch up, and the membership lock expires.
func (c *Cluster) Pass(d time.Duration) {
	for i := range c.Members {
		m := &c.Members[i]
		c.age(m, d)
		if m.State == Healthy && c.Leader != 0 {
			m.Log = CaughtUp
		}
	}
	c.LeaderSince = min(c.LeaderSince+d, Horizon)
	c.ageLock(d)
}
