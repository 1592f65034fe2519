package joiner

import (
	"slices"
	"testing"
)

// TestOwnMemberUnreached: a command never allows more because this host gets no answer from its own running member.
// If it allows the same, it still takes the lock.
func TestOwnMemberUnreached(t *testing.T) {
	claims := func(plans []Plan) bool {
		return slices.ContainsFunc(plans, func(p Plan) bool { return p.Step == StepClaim })
	}
	allows := func(plans []Plan) bool {
		return slices.ContainsFunc(plans, func(p Plan) bool {
			letsStop := p.Reason == UpgradeReady || (p.Reason == HoldDone && p.Step == StepDone)
			return letsStop || slices.Contains([]Step{StepRemove, StepPromote, StepUpdate, StepArchive, StepDefragment}, p.Step)
		})
	}
	compared := 0
	for _, c := range allCases(t) {
		if c.obs.Disk.State != DiskData || !slices.Contains([]string{"hold", "leave", "evict", "upgrade", "promote", "defrag"}, c.verb) {
			continue
		}
		c.obs.Disk.Running = true
		unreached := c
		unreached.obs = withoutOwnAnswer(c.obs)
		before, after := c.plans(), unreached.plans()
		if c.verb == "defrag" && last(after).Step == StepDone { // nothing is known to be due
			continue
		}
		compared++
		if allows(after) && (!allows(before) || (claims(before) && !claims(after))) {
			t.Errorf("%s:\n%s\nbut without an answer of its own member:\n%s", c.name, c.shown(), unreached.shown())
		}
	}
	if compared == 0 {
		t.Error("no case was compared")
	}
}

// withoutOwnAnswer returns the observation of a host that cannot reach its own member. If that member is the
// leader, the host does not learn who is caught up.
func withoutOwnAnswer(o Observation) Observation {
	o.Clusters = slices.Clone(o.Clusters)
	for i := range o.Clusters {
		c := &o.Clusters[i]
		c.Members = slices.Clone(c.Members)
		for j := range c.Members {
			m := &c.Members[j]
			if m.ID == o.Disk.MemberID {
				m.Health.Reached, m.Health.QuorumConfirmed, m.Version, m.Details = "", false, Version{}, Details{}
			}
			if c.Leader == o.Disk.MemberID {
				c.ProgressUnknown = "the leader does not answer"
				m.Health.Following, m.Health.Match, m.Health.Stalled = false, 0, 0
			}
		}
	}
	return o
}
