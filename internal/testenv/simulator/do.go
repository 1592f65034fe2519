package simulator

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Do executes a step as package etcdapi would. It returns nil if the step is already done. It checks that the member list
// and the membership lock are still those that the plan requires.
func (c *Cluster) Do(plan joiner.Plan, h *Host) error {
	e := execution{c, h, plan}
	if told, err := e.sendToLiar(); told || err != nil {
		return err
	}

	switch plan.Step {
	case joiner.StepClaim:
		return e.claim()
	case joiner.StepRelease:
		return e.release()
	case joiner.StepForget:
		return e.forget()
	case joiner.StepAdd, joiner.StepRemove, joiner.StepPromote, joiner.StepUpdate:
		return e.change()
	case joiner.StepMoveLeader:
		return e.moveLeader()
	case joiner.StepArchive:
		h.Disk = joiner.Disk{State: joiner.DiskFresh}
		return nil
	}

	return fmt.Errorf("%w: %s", ErrNotSimulated, plan.Step)
}

// execution is one step that a host executes.
type execution struct {
	cluster *Cluster
	host    *Host
	plan    joiner.Plan
}

// target returns the member that receives the host's request, or nil if none answers with a quorum.
func (e execution) target(avoid joiner.ID) *Member {
	return observer{e.cluster, e.host}.quorumMember(avoid)
}

// sendToLiar reports whether a change is sent to the liar, and if so, records it there. That happens if the host believes
// that the liar is the leader, or if the leader does not answer and the liar is the first witness.
func (e execution) sendToLiar() (bool, error) {
	if e.cluster.Liar == nil || e.plan.Step == joiner.StepArchive {
		return false, nil
	}

	s := e.cluster.collectAnswers(e.host)
	accepted, _ := s.acceptLists()
	i := slices.IndexFunc(accepted, func(b joiner.AcceptedList) bool { return b.Cluster == e.plan.Cluster })
	if i < 0 {
		return false, ErrUnreachable
	}

	told := slices.ContainsFunc(s.changeTargets(accepted[i], memberToAvoid(e.plan)), func(a answer) bool { return a.isFromLiar })
	if told {
		e.cluster.Liar = e.cluster.Liar.after(e.plan, e.host)
	}

	return told, nil
}

func (e execution) claim() error {
	switch {
	case e.target(0) == nil:
		return ErrUnreachable
	case e.cluster.NoLock != "":
		return nil
	case e.plan.Lock.Lease != 0:
		return e.cluster.Renew(*e.plan.Lock)
	}
	return e.cluster.Claim(*e.plan.Lock)
}

func (e execution) release() error {
	if e.target(0) == nil {
		return ErrUnreachable
	}
	return e.cluster.Release(*e.plan.Lock)
}

func (e execution) forget() error {
	if e.target(0) == nil {
		return ErrUnreachable
	}
	return e.cluster.Forget(*e.plan.Lock)
}

// moveLeader asks the leader, because only the leader can transfer the leadership.
func (e execution) moveLeader() error {
	leader := e.cluster.Member(e.cluster.Leader)
	switch {
	case leader == nil || !e.host.reaches(leader):
		return ErrUnreachable
	case leader.ID == e.plan.Member.ID:
		return nil
	}
	return e.cluster.MoveLeader(e.plan.Member.ID)
}

func (e execution) change() error {
	at := e.target(memberToAvoid(e.plan))
	if at == nil {
		return ErrUnreachable
	}

	open, err := e.stillNeeded()
	if err != nil || !open {
		return err
	}

	if e.plan.Seen != nil && !e.cluster.hasMembers(e.plan.Seen) {
		return ErrChanged
	}

	if e.plan.Lock != nil {
		if err := e.cluster.Renew(*e.plan.Lock); err != nil {
			return err
		}
	}

	return e.sendChange(at.ID)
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
func (e execution) stillNeeded() (bool, error) {
	if e.plan.Step == joiner.StepAdd {
		return e.cluster.At(e.host.Policy.PeerURLs) == nil, nil
	}

	m := e.cluster.Member(e.plan.Member.ID)
	switch {
	case m == nil && e.plan.Step == joiner.StepRemove:
		return false, nil
	case m == nil:
		return true, ErrChanged
	case e.plan.Step == joiner.StepPromote:
		return m.Learner, nil
	case e.plan.Step == joiner.StepUpdate && sameURLs(m.PeerURLs, e.host.Policy.PeerURLs):
		return false, nil
	case !sameURLs(m.PeerURLs, e.plan.Member.PeerURLs):
		return true, ErrChanged
	case e.plan.Step == joiner.StepRemove && m.Published && !e.plan.Member.Started():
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

func (e execution) sendChange(at joiner.ID) (err error) {
	switch e.plan.Step {
	case joiner.StepAdd:
		_, err = e.cluster.add(at, e.host.Policy.PeerURLs, e.plan.Learner && e.cluster.Version.hasLearners())
	case joiner.StepRemove:
		err = e.cluster.Remove(at, e.plan.Member.ID)
	case joiner.StepPromote:
		err = e.cluster.Promote(at, e.plan.Member.ID)
	case joiner.StepUpdate:
		err = e.cluster.Update(at, e.plan.Member.ID, e.host.Policy.PeerURLs...)
	}
	return err
}
