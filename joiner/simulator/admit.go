package simulator

import "github.com/sttts/elastic-etcd/joiner"

// checkAdd is etcd's check before it proposes an add (server.go, mayAddMember).
func (c *Cluster) checkAdd(at *Member, learner bool) error {
	if !c.Strict {
		return nil
	}
	voters, named := c.countStarted(0)
	if !learner && !(named == 1 && voters == 1) && named < quorum(voters+1) {
		return ErrFewStarted
	}
	if !c.Version.countsLinks() || c.enoughToAdd(voters, c.countConnected(at)) {
		return nil
	}
	return ErrUnhealthy
}

func (c *Cluster) enoughToAdd(voters, connected int) bool {
	if c.Version.addsWhileDown() {
		return voters == 1 || connected >= quorum(voters+1)
	}
	return connected == voters
}

// countStarted counts the voters, and how many of them have a name, which is how etcd recognizes a started member
// (membership/cluster.go, IsReadyTo...). The member whose ID is passed is not counted.
func (c *Cluster) countStarted(without joiner.ID) (voters, named int) {
	for i := range c.Members {
		if m := &c.Members[i]; !m.Learner && m.ID != without {
			voters++
			if m.Named {
				named++
			}
		}
	}
	return voters, named
}

// checkRemove is etcd's check before it proposes a removal (server.go, mayRemoveMember).
func (c *Cluster) checkRemove(at *Member, id joiner.ID) error {
	m := c.Member(id)
	isLearner := m != nil && m.Learner
	if !c.Strict || isLearner {
		return nil
	}
	voters, named := c.countStarted(id)
	if named < quorum(voters) {
		return ErrFewStarted
	}
	if !c.Version.countsLinks() || m == nil || !c.isActive(at, m) {
		return nil
	}
	if all, _ := c.countStarted(0); c.countConnected(at)-1 < quorum(all-1) {
		return ErrUnhealthy
	}
	return nil
}

// checkPromote is the leader's check before it proposes a promotion (server.go,
// mayPromoteMember). The leader looks up the member in its progress, so a removed
// member is not found.
func (c *Cluster) checkPromote(id joiner.ID) error {
	m := c.Member(id)
	switch {
	case m == nil:
		return ErrNotFound
	case m.Log != CaughtUp:
		return ErrNotReady
	}
	if voters, named := c.countStarted(0); c.Strict && named+1 < quorum(voters+1) {
		return ErrFewStarted
	}
	return nil
}

// checkURLsFree returns an error if any member has one of the URLs, except for the member with the excluded ID.
func (c *Cluster) checkURLsFree(urls []string, excluded joiner.ID) error {
	for i := range c.Members {
		if c.Members[i].ID != excluded && overlap(c.Members[i].PeerURLs, urls) {
			return ErrURLExists
		}
	}
	return nil
}

func overlap(a, b []string) bool {
	for _, x := range a {
		for _, y := range b {
			if x == y {
				return true
			}
		}
	}
	return false
}

func (c *Cluster) checkRoomForLearner() error {
	learners := 0
	for i := range c.Members {
		if c.Members[i].Learner {
			learners++
		}
	}
	if learners >= c.maxLearners() {
		return ErrManyLearners
	}
	return nil
}

func (c *Cluster) maxLearners() int {
	if c.Version.atLeast(3, 6, 0) {
		return c.MaxLearners
	}
	return 1
}
