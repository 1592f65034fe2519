package raftsim

import (
	"errors"

	"github.com/sttts/elastic-etcd/joiner/simulator"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// These are the checks that etcd 3.5 to 3.7 make before they propose a change (server.go and
// util.go), and do not export. TestVerdicts compares them with the answers of real servers.

var errNotLeader = errors.New("not the leader")

const healthInterval = simulator.HealthInterval

func quorum(n int) int { return n/2 + 1 }

func (s *server) connected() (n int) {
	since := s.c.now.Add(-healthInterval)
	for _, m := range s.members.VotingMembers() {
		if at := s.activeSince(m.ID); m.ID == types.ID(s.id) || !at.IsZero() && at.Before(since) {
			n++
		}
	}
	return n
}

func (s *server) mayAdd(m membership.Member) error {
	voters := len(s.members.VotingMembers())
	switch {
	case s.c.lax:
		return nil
	case !m.IsLearner && !s.members.IsReadyToAddVotingMember():
		return simulator.ErrFewStarted
	case voters > 1 && s.connected() < quorum(voters+1):
		return simulator.ErrUnhealthy
	}
	return nil
}

func (s *server) mayRemove(id types.ID) error {
	if m := s.members.Member(id); s.c.lax || m != nil && m.IsLearner {
		return nil
	}
	if !s.members.IsReadyToRemoveVotingMember(uint64(id)) {
		return simulator.ErrFewStarted
	}
	if id != types.ID(s.id) && s.activeSince(id).IsZero() {
		return nil
	}
	if s.connected()-1 < quorum(len(s.members.VotingMembers())-1) {
		return simulator.ErrUnhealthy
	}
	return nil
}

// mayPromote is asked of the leader.
func (s *server) mayPromote(id types.ID) error {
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
