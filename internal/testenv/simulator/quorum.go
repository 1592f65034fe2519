package simulator

import "github.com/sttts/elastic-etcd/joiner"

func quorum(voters int) int { return voters/2 + 1 }

// votes reports whether the member votes now.
func (m *Member) votes() bool { return !m.Learner && m.State == Healthy }

// Voters returns the number of voters, and of those that vote now.
func (c *Cluster) Voters() (all, healthy int) {
	for i := range c.Members {
		if !c.Members[i].Learner {
			all++
		}
		if c.Members[i].votes() {
			healthy++
		}
	}
	return all, healthy
}

// HasQuorum reports whether the cluster can commit entries.
func (c *Cluster) HasQuorum() bool {
	all, healthy := c.Voters()
	return all > 0 && healthy >= quorum(all)
}

// settle updates the cluster after an event. A leader without a quorum steps down
// (raft, CheckQuorum). A quorum without a leader elects one. Running members publish
// their attributes.
func (c *Cluster) settle() {
	if !c.HasQuorum() {
		c.depose()
		return
	}

	if m := c.Member(c.Leader); m == nil || !m.votes() {
		c.Elect(c.candidate())
	}

	c.applyPending()
	for i := range c.Members {
		if m := &c.Members[i]; m.State == Healthy {
			m.Named, m.Published = true, true
		}
	}

	c.persistMembers()
}

// candidate returns the first voter with the longest log. A deposed leader with a
// pending change has the longest.
func (c *Cluster) candidate() (id joiner.ID) {
	if m := c.Member(c.deposed); c.pending != nil && m != nil && m.votes() {
		return m.ID
	}
	best := NoLog
	for i := range c.Members {
		m := &c.Members[i]
		bestSoFar := id == 0 || m.Log > best
		if m.votes() && bestSoFar {
			id, best = m.ID, m.Log
		}
	}
	return id
}

// Elect makes a healthy voter the leader in a new term.
func (c *Cluster) Elect(id joiner.ID) {
	if m := c.Member(id); c.Leader != id && m != nil && m.votes() && c.HasQuorum() {
		c.Leader = id
		c.LeaderSince = 0
		c.Term++
	}
}

// Active reports whether the member `at` considers m connected (rafthttp, ActiveSince).
func (c *Cluster) Active(at, m *Member) bool {
	switch m.State {
	case Healthy:
		return true
	case Frozen:
		return !c.Version.noticesHangs() || m.Since < hangNoticed
	case CutOff, Parted:
		return c.partitionUnnoticed(at, m)
	}
	return false
}

func (c *Cluster) partitionUnnoticed(at, m *Member) bool {
	switch {
	case c.Version.noticesHangs():
		return m.Since < hangNoticed
	case at.ID == c.Leader:
		return m.Since < partitionNoticed
	}
	return true
}

// countConnected counts the voters to which the member `at` has been connected for long enough, including that member
// itself (util.go, numConnectedSince).
func (c *Cluster) countConnected(at *Member) int {
	n := 0
	for i := range c.Members {
		switch m := &c.Members[i]; {
		case m.Learner:
		case m.ID == at.ID:
			n++
		case c.Active(at, m) && at.Up >= HealthInterval && m.Up >= HealthInterval:
			n++
		}
	}
	return n
}
