package joiner

import "context"

// When a group shrinks by killing hosts, no new host arrives that would remove their members. A dead voter still counts
// when the size of the quorum is computed, so maintain evicts it. No operator has confirmed that the host is gone, so
// maintain waits much longer than `elastic-etcd evict` does, and never shrinks the cluster below its minimum size.

// evictionFactor is how many times --dead-after a member must be down before maintain evicts it.
const evictionFactor = 10

// defaultMinimum is the minimum number of voters of a group that has no token.
const defaultMinimum = 3

// evictAfter returns how long a member must be down before it is evicted. This must be shorter than the TTL of a
// down-since record (downsince.go), because the age of that record is how the time is measured.
func (p Policy) evictAfter() Duration {
	return min(evictionFactor*p.DeadAfter, Duration(SilenceTime/2))
}

// GroupMinimum returns the number of voters below which maintain evicts none. It is unknown if there is
// a token that does not report its size.
func (d Discovery) GroupMinimum() (voters int, known bool) {
	if !d.hasRegistrations() {
		return defaultMinimum, true
	}
	return d.Size, d.Size > 0
}

// DueForEviction returns the members that maintain evicts if they still prove to be dead.
func DueForEviction(p Policy, o Observation) []Member {
	if !p.Group || !p.mayRemoveMembers() || !o.IsMember() {
		return nil
	}
	c, _ := o.cluster(o.Disk.ClusterID)
	minimum, known := o.Discovery.GroupMinimum()
	voters := c.voterCount()
	var due []Member
	for _, m := range c.Members {
		switch {
		case !c.isAbandoned(p, m):
		case m.Learner:
			due = append(due, m)
		case known && voters > minimum:
			due = append(due, m)
			voters--
		}
	}
	return due
}

// isAbandoned reports whether nothing suggests that the host of a member will start it again.
func (c Cluster) isAbandoned(p Policy, m Member) bool {
	hasRestartLock := c.Hold != nil && c.Hold.Member == m.ID && !c.Hold.Restarted
	if c.ProgressUnknown != "" || m.Health.showsLife() || hasRestartLock {
		return false
	}
	// An entry that has never started gets no down-since record. Its host has had the whole TTL of its membership
	// lock to start it.
	if !m.Started() {
		return !c.isBeingStarted(m, p)
	}
	// The down-since record starts over under a new leader, which can only delay the eviction.
	return m.Health.Recorded >= p.evictAfter()
}

// TryEviction is like RunEvict, but for a timer, and only for the members that are due. It returns at the first
// wait, because the next run tries again.
func TryEviction(ctx context.Context, p Policy, w World) (Plan, error) {
	p.EvictsDue = true
	plan, o, err := loop(ctx, &p, w, RulesEvict, func(plan Plan) bool { return plan.Final() || plan.Step == StepWait })
	releaseUnusedLock(ctx, p, plan, o, w)
	return plan, err
}
