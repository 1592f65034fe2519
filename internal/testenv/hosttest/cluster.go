package hosttest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/joiner"
)

func healthyCluster(voters int) joiner.Cluster {
	c := joiner.Cluster{ID: 9, API: "v3", Version: joiner.Version{Major: 3, Minor: 6}, Leader: joiner.ID(voters), Named: true}
	for n := 1; n <= voters; n++ {
		m := joiner.Member{
			ID:         joiner.ID(n),
			Name:       fmt.Sprint("n", n),
			Version:    c.Version,
			Details:    joiner.Details{Version: "3.6.16"},
			PeerURLs:   []string{fmt.Sprintf("http://192.0.2.%d:2380", n)},
			ClientURLs: []string{fmt.Sprintf("http://192.0.2.%d:2379", n)},
		}
		m.Health = healthy(m)
		c.Members = append(c.Members, m)
		c.Witnesses = append(c.Witnesses, joiner.Witness{Member: m.ID, URL: m.ClientURLs[0], Verified: true})
	}

	return c
}

func healthy(m joiner.Member) joiner.Health {
	return joiner.Health{Reached: m.ClientURLs[0], QuorumConfirmed: true, Following: true, Match: 5}
}

// Member returns the member with this ID. This host's member has the ID 1.
func (w *World) Member(id joiner.ID) *joiner.Member { return &w.Cluster.Members[id-1] }

// Down makes a member refuse connections.
func (w *World) Down(id joiner.ID) { w.Member(id).Health = joiner.Health{Refused: true} }

// Up makes a member healthy.
func (w *World) Up(id joiner.ID) { w.Member(id).Health = healthy(*w.Member(id)) }

// members implements host.Observer, and serves host.Connections.
type members struct {
	host.Probes
	host.Locks
	host.Membership
	*World
}

func (m members) Observe(_ context.Context, s settings.Settings) (joiner.Observation, error) {
	if err := m.read(Observe); err != nil {
		return joiner.Observation{}, err
	}

	c := m.Cluster
	c.Members = slices.Clone(c.Members)
	o := joiner.Observation{Disk: m.Disk, Clusters: []joiner.Cluster{c}, EtcdRelease: s.Etcd.Version, EtcdVersion: s.Etcd.Version.Version}
	if s.Policy.DataDir != m.Host.Settings().Policy.DataDir { // any other directory is empty
		o.Disk = joiner.Disk{State: joiner.DiskFresh}
	}

	if m.NoQuorum {
		o.Clusters = nil
		o.Views = []joiner.View{{ClusterID: c.ID, Members: c.Members}}
	}

	return o, nil
}

func (m members) Claim(_ context.Context, _ joiner.ID, i *joiner.Lock) error {
	return m.change(Lock, func() {
		i.Lease, i.Revision = 1, 1
		claimed := *i
		claimed.Left = joiner.Duration(joiner.LockTime)
		m.Cluster.Lock = &claimed
		if i.Purpose == joiner.ToStop {
			m.Cluster.RestartLock = &claimed
		}
	})
}

func (m members) Release(context.Context, joiner.ID, joiner.Lock) error {
	return m.change(Unlock, func() { m.Cluster.Lock, m.Cluster.RestartLock = nil, nil })
}

func (m members) MoveLeader(_ context.Context, _ joiner.ID, to joiner.Member) error {
	return m.change(MoveLeader, func() { m.Cluster.Leader = to.ID })
}

func (m members) Store(joiner.ID) etcdapi.Store { return &m.Keys }

func (m members) V2Data(context.Context, joiner.ID) joiner.V2Data { return m.Cluster.V2 }

func (m members) HealthSample(_ context.Context, of joiner.Member) (etcdapi.HealthSample, error) {
	return etcdapi.HealthSample{Started: m.StartTimes[of.ID], Watchers: m.Watchers}, nil
}

func (m members) WithQuotas(_ context.Context, asked []joiner.Member) []joiner.Member {
	asked = slices.Clone(asked)
	for i := range asked {
		asked[i].Details.DBQuota = m.Member(asked[i].ID).Details.DBQuota
	}
	return asked
}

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

// Observation returns what the host observes now, or the zero value.
func (w *World) Observation() joiner.Observation {
	_, o, _ := w.Host.Observe(context.Background())
	return o
}

// WithStatus turns a simulated observation into a host.ObserveFunc.
func WithStatus(p joiner.Policy, observe host.ScanFunc) host.ObserveFunc {
	return func(ctx context.Context) (joiner.Status, joiner.Observation, error) {
		o, err := observe(ctx)
		s, _ := joiner.StatusOf(p, o)
		return s, o, err
	}
}

// RangeAt responds with one key, whose value differs on a member that has diverged.
func (m members) RangeAt(_ context.Context, _, member joiner.ID, _ *pb.RangeRequest) (*pb.RangeResponse, error) {
	kv := &mvccpb.KeyValue{Key: []byte("key"), Value: fmt.Append(nil, member == m.Diverged), CreateRevision: 2}
	return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 2}, Kvs: []*mvccpb.KeyValue{kv}, Count: 1}, nil
}
