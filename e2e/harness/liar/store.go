package liar

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// store is the mutable state of a liar.
type store struct {
	mu       sync.Mutex // protects the fields below
	members  []cluster.Member
	keys     map[string]Key
	revision int64
	applied  uint64
}

func newStore(s Story) *store {
	st := &store{members: slices.Clone(s.Members), keys: map[string]Key{}, revision: 1, applied: 1000}
	for key, k := range s.Keys {
		st.put(key, k)
	}
	return st
}

func (s *store) list() []cluster.Member {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.members)
}

// add adds a member, as etcd does.
func (s *store) add(peerURLs []string, learner bool) cluster.Member {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := cluster.Member{ID: 0xadd0 + uint64(len(s.members)), PeerURLs: peerURLs, Learner: learner}
	s.members = append(s.members, m)
	return m
}

func (s *store) remove(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.members = slices.DeleteFunc(s.members, func(m cluster.Member) bool { return m.ID == id })
}

// progress returns the log positions of the members. They advance with each call.
func (s *store) progress(still uint64) (commit uint64, match map[uint64]uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.applied++
	match = map[uint64]uint64{}
	for _, m := range s.members {
		match[m.ID] = s.applied
		if m.Name == "" { // an added member that has not started
			match[m.ID] = 0
		}
	}

	if still != 0 {
		match[still] = 999
	}

	return s.applied, match
}

func (s *store) get(key string) (Key, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k, there := s.keys[key]
	return k, there
}

func (s *store) put(key string, k Key) Key {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.revision++
	k.revision = s.revision
	s.keys[key] = k
	return k
}

func (s *store) delete(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.keys, key)
}

// left returns the remaining time of a lease.
func (s *store) left(lease int64) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	for k := range maps.Values(s.keys) {
		if k.Lease == lease {
			return k.Left
		}
	}
	return time.Minute
}
