package hosttest

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
)

// Store is an etcdapi.Store in memory. Its leases do not expire.
type Store struct {
	mu       sync.Mutex
	keys     map[string]etcdapi.Key
	revision int64
}

// Get implements etcdapi.Store.
func (s *Store) Get(_ context.Context, name string) (etcdapi.Key, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.keys[name]
	k.Name = name
	return k, nil
}

// List implements etcdapi.Store.
func (s *Store) List(_ context.Context, prefix string) (found []etcdapi.Key, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.keys)) {
		if strings.HasPrefix(name, prefix) {
			found = append(found, s.keys[name])
		}
	}
	return found, nil
}

// Put implements etcdapi.Store.
func (s *Store) Put(_ context.Context, k etcdapi.Key) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.put(k)
	return nil
}

// PutIf implements etcdapi.Store.
func (s *Store) PutIf(_ context.Context, k etcdapi.Key) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.keys[k.Name].Revision != k.Revision {
		return 0, nil
	}
	return s.put(k), nil
}

func (s *Store) put(k etcdapi.Key) int64 {
	if s.keys == nil {
		s.keys = map[string]etcdapi.Key{}
	}
	s.revision++
	k.Revision = s.revision
	s.keys[k.Name] = k
	return k.Revision
}

// Delete implements etcdapi.Store.
func (s *Store) Delete(_ context.Context, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.keys, name)
	return nil
}

// Grant implements etcdapi.Store.
func (s *Store) Grant(context.Context, time.Duration) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.revision++
	return s.revision, nil
}

// KeepAlive implements etcdapi.Store.
func (s *Store) KeepAlive(context.Context, int64) error { return nil }

// Revoke implements etcdapi.Store.
func (s *Store) Revoke(_ context.Context, lease int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.keys, func(_ string, k etcdapi.Key) bool { return k.Lease == lease })
	return nil
}
