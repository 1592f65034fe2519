package simulator

// isActive reports whether the member `at` considers m connected (rafthttp, ActiveSince).
func (c *Cluster) isActive(at, m *Member) bool {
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

// Active reports whether the member `at` considers m connected.
func (c *Cluster) Active(at, m *Member) bool { return c.isActive(at, m) }

// countConnected counts the voters to which the member `at` has been connected for long enough, including that member
// itself (util.go, numConnectedSince).
func (c *Cluster) countConnected(at *Member) int {
	n := 0
	for i := range c.Members {
		switch m := &c.Members[i]; {
		case m.Learner:
		case m.ID == at.ID:
			n++
		case c.isActive(at, m) && at.Up >= HealthInterval && m.Up >= HealthInterval:
			n++
		}
	}
	return n
}
