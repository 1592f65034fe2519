package simulator

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Do executes a step as package etcdapi would. It returns nil if the step is already done. It checks that the member list
// and the membership lock are still those that the plan requires.
func (c *Cluster) Do(plan joiner.Plan, h *Host) error {
	if told, err := c.sendToLiar(plan, h); told || err != nil {
		return err
	}
	switch plan.Step {
	case joiner.StepClaim:
		return c.claimFor(plan, h)
	case joiner.StepRelease:
		return c.releaseFor(plan, h)
	case joiner.StepForget:
		return c.forgetFor(plan, h)
	case joiner.StepAdd, joiner.StepRemove, joiner.StepPromote, joiner.StepUpdate:
		return c.change(plan, h)
	case joiner.StepMoveLeader:
		return c.moveLeaderFor(plan, h)
	case joiner.StepArchive:
		h.Disk = joiner.Disk{State: joiner.DiskFresh}
		return nil
	}
	return fmt.Errorf("%w: %s", ErrNotSimulated, plan.Step)
}

// sendToLiar reports whether a change is sent to the liar, and if so, records it there. That happens if the host believes
// that the liar is the leader, or if the leader does not answer and the liar is the first witness.
func (c *Cluster) sendToLiar(plan joiner.Plan, h *Host) (bool, error) {
	if c.Liar == nil || plan.Step == joiner.StepArchive {
		return false, nil
	}
	s := c.collectAnswers(h)
	beliefs, _ := s.believe()
	i := slices.IndexFunc(beliefs, func(b joiner.Belief) bool { return b.Cluster == plan.Cluster })
	if i < 0 {
		return false, ErrUnreachable
	}
	told := slices.ContainsFunc(s.changeTargets(beliefs[i], memberToAvoid(plan)), func(a answer) bool { return a.isFromLiar })
	if told {
		c.Liar = c.Liar.after(plan, h)
	}
	return told, nil
}

func (c *Cluster) claimFor(plan joiner.Plan, h *Host) error {
	switch {
	case c.quorumMember(h, 0) == nil:
		return ErrUnreachable
	case c.NoIntent != "":
		return nil
	case plan.Intent.Lease != 0:
		return c.Renew(*plan.Intent)
	}
	return c.Claim(*plan.Intent)
}

func (c *Cluster) releaseFor(plan joiner.Plan, h *Host) error {
	if c.quorumMember(h, 0) == nil {
		return ErrUnreachable
	}
	return c.Release(*plan.Intent)
}

func (c *Cluster) forgetFor(plan joiner.Plan, h *Host) error {
	if c.quorumMember(h, 0) == nil {
		return ErrUnreachable
	}
	return c.Forget(*plan.Intent)
}

// moveLeaderFor asks the leader, because only the leader can transfer the leadership.
func (c *Cluster) moveLeaderFor(plan joiner.Plan, h *Host) error {
	leader := c.Member(c.Leader)
	switch {
	case leader == nil || !h.reaches(leader):
		return ErrUnreachable
	case leader.ID == plan.Member.ID:
		return nil
	}
	return c.MoveLeader(plan.Member.ID)
}

func (c *Cluster) change(plan joiner.Plan, h *Host) error {
	at := c.quorumMember(h, memberToAvoid(plan))
	if at == nil {
		return ErrUnreachable
	}
	open, err := c.stillNeeded(plan, h)
	if err != nil || !open {
		return err
	}
	if plan.Seen != nil && !c.hasMembers(plan.Seen) {
		return ErrChanged
	}
	if plan.Intent != nil {
		if err := c.Renew(*plan.Intent); err != nil {
			return err
		}
	}
	return c.sendChange(plan, h, at.ID)
}

// memberToAvoid returns the member that should not process the step, because the step
// concerns it.
func memberToAvoid(plan joiner.Plan) joiner.ID {
	if plan.Step == joiner.StepRemove || plan.Step == joiner.StepPromote {
		return plan.Member.ID
	}
	return 0
}

// stillNeeded reports whether the step is still needed. It returns an error if the step must not be executed.
func (c *Cluster) stillNeeded(plan joiner.Plan, h *Host) (bool, error) {
	if plan.Step == joiner.StepAdd {
		return c.At(h.Policy.PeerURLs) == nil, nil
	}
	m := c.Member(plan.Member.ID)
	switch {
	case m == nil && plan.Step == joiner.StepRemove:
		return false, nil
	case m == nil:
		return true, ErrChanged
	case plan.Step == joiner.StepPromote:
		return m.Learner, nil
	case plan.Step == joiner.StepUpdate && sameURLs(m.PeerURLs, h.Policy.PeerURLs):
		return false, nil
	case !sameURLs(m.PeerURLs, plan.Member.PeerURLs):
		return true, ErrChanged
	case plan.Step == joiner.StepRemove && m.Published && !plan.Member.Started():
		return true, ErrChanged
	}
	return true, nil
}

// hasMembers reports whether the cluster has exactly these members.
func (c *Cluster) hasMembers(ids []joiner.ID) bool {
	if len(ids) != len(c.Members) {
		return false
	}
	for i := range c.Members {
		if !slices.Contains(ids, c.Members[i].ID) {
			return false
		}
	}
	return true
}

func (c *Cluster) sendChange(plan joiner.Plan, h *Host, at joiner.ID) (err error) {
	switch plan.Step {
	case joiner.StepAdd:
		_, err = c.add(at, h.Policy.PeerURLs, plan.Learner && c.Version.hasLearners())
	case joiner.StepRemove:
		err = c.Remove(at, plan.Member.ID)
	case joiner.StepPromote:
		err = c.Promote(at, plan.Member.ID)
	case joiner.StepUpdate:
		err = c.Update(at, plan.Member.ID, h.Policy.PeerURLs...)
	}
	return err
}
