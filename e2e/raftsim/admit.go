package raftsim

import (
	"errors"

	"github.com/sttts/elastic-etcd/internal/testenv/simulator"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// This file copies the checks that etcd 3.5 to 3.7 make before they propose a membership change (server.go and
// util.go), because etcd does not export them. TestVerdicts compares them with the answers of real servers.

var errNotLeader = errors.New("not the leader")

const healthInterval = simulator.HealthInterval

func quorum(n int) int { return n/2 + 1 }

// countConnectedVoters returns the number of voters to which the server has been connected for at least
// healthInterval, including itself.
func (s *server) countConnectedVoters() (n int) {
	since := s.c.now.Add(-healthInterval)
	for _, m := range s.members.VotingMembers() {
		at := s.activeSince(m.ID)
		connectedLongEnough := !at.IsZero() && at.Before(since)
		if m.ID == types.ID(s.id) || connectedLongEnough {
			n++
		}
	}
	return n
}

// checkAdd returns the error with which etcd rejects the addition of m, or nil.
func (s *server) checkAdd(m membership.Member) error {
	voters := len(s.members.VotingMembers())
	switch {
	case s.c.lax:
		return nil
	case !m.IsLearner && !s.members.IsReadyToAddVotingMember():
		return simulator.ErrFewStarted
	case voters > 1 && s.countConnectedVoters() < quorum(voters+1):
		return simulator.ErrUnhealthy
	}
	return nil
}

// checkRemove returns the error with which etcd rejects the removal of a member, or nil.
func (s *server) checkRemove(id types.ID) error {
	m := s.members.Member(id)
	isLearner := m != nil && m.IsLearner
	if s.c.lax || isLearner {
		return nil
	}

	if !s.members.IsReadyToRemoveVotingMember(uint64(id)) {
		return simulator.ErrFewStarted
	}

	if id != types.ID(s.id) && s.activeSince(id).IsZero() {
		return nil
	}

	if s.countConnectedVoters()-1 < quorum(len(s.members.VotingMembers())-1) {
		return simulator.ErrUnhealthy
	}

	return nil
}

// checkPromote returns the error with which etcd rejects the promotion of a learner, or nil. Only the leader can make
// this check.
func (s *server) checkPromote(id types.ID) error {
	progress := s.progress()
	learner, found := progress[uint64(id)]
	switch {
	case len(progress) == 0:
		return errNotLeader
	case !found:
		return membership.ErrIDNotFound
	case float64(learner.match) < 0.9*float64(progress[s.id].match):
		return simulator.ErrNotReady
	case !s.c.lax && !s.members.IsReadyToPromoteMember(uint64(id)):
		return simulator.ErrFewStarted
	}

	return nil
}
