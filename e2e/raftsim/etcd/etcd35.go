//go:build etcd35

package etcd

import (
	"math/rand"
	"sync"
	_ "unsafe" // for go:linkname

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/raft/v3"
	"go.etcd.io/etcd/raft/v3/raftpb"
	"go.etcd.io/etcd/raft/v3/tracker"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v2store"
	"go.uber.org/zap"
)

// Release is the version of the simulated etcd.
var Release = semver.Version{Major: 3, Minor: 5, Patch: 37}

// These are the types and functions of raft that the histories use.
type (
	Entry            = raftpb.Entry
	Message          = raftpb.Message
	ConfChange       = raftpb.ConfChange
	ConfState        = raftpb.ConfState
	HardState        = raftpb.HardState
	Snapshot         = raftpb.Snapshot
	SnapshotMetadata = raftpb.SnapshotMetadata
	Ready            = raft.Ready
	Node             = raft.RawNode
	Log              = raft.MemoryStorage
)

var (
	NewLog           = raft.NewMemoryStorage
	IsEmptySnap      = raft.IsEmptySnap
	IsEmptyHardState = raft.IsEmptyHardState
)

// logWithConf is a log that reports the applied membership at startup, which may be newer than that of its snapshot.
type logWithConf struct {
	*Log
	conf ConfState
}

func (s logWithConf) InitialState() (HardState, ConfState, error) {
	state, _, err := s.Log.InitialState()
	return state, s.conf, err
}

// NewNode starts a node with its log.
func NewNode(id uint64, log *Log, conf ConfState, applied uint64) (*Node, error) {
	return raft.NewRawNode(&raft.Config{
		ID:              id,
		ElectionTick:    10,
		HeartbeatTick:   1,
		Storage:         logWithConf{log, conf},
		Applied:         applied,
		MaxSizePerMsg:   1 << 20,
		MaxInflightMsgs: 512,
		CheckQuorum:     true,
		PreVote:         true,
		Logger:          quiet{},
	})
}

//go:linkname globalRand go.etcd.io/etcd/raft/v3.globalRand
var globalRand *struct {
	mu   sync.Mutex
	rand *rand.Rand
}

// Seed seeds raft's random election timeouts, so that a history can be reproduced.
func Seed(seed uint64) { globalRand.rand = rand.New(rand.NewSource(int64(seed))) }

// Backend stores the membership in a v2 store, because etcd 3.5 still validates changes against that store.
type Backend struct{ store v2store.Store }

// NewBackend returns an empty backend.
func NewBackend() *Backend { return &Backend{v2store.New("/0", "/1")} }

// Clone copies the store by saving and recovering it, as a snapshot does. The result of v2store's own Clone would
// still refer to the original.
func (b *Backend) Clone() *Backend {
	data, err := b.store.SaveNoCopy()
	if err != nil {
		panic(err)
	}
	other := NewBackend()
	if err := other.store.Recovery(data); err != nil {
		panic(err)
	}
	return other
}

// Bootstrap stores the initial members.
func (b *Backend) Bootstrap(initial []membership.Member) {
	c := b.Open(0, 0)
	for _, m := range initial {
		as := m.Attributes
		c.AddMember(&membership.Member{ID: m.ID, RaftAttributes: m.RaftAttributes}, membership.ApplyBoth)
		c.UpdateAttributes(m.ID, as, membership.ApplyBoth)
	}
}

// Members returns the members, and the IDs of those that were removed. The caller must not modify the maps.
func (b *Backend) Members() (map[types.ID]*membership.Member, map[types.ID]bool) {
	return b.Open(0, 0).MembersFromStore()
}

// Open loads the membership from the backend, as the member with the given ID sees it.
func (b *Backend) Open(id, cluster types.ID) *membership.RaftCluster {
	c := membership.NewCluster(zap.NewNop())
	c.SetID(id, cluster)
	c.SetStore(b.store)
	c.Recover(func(*zap.Logger, *semver.Version) {})
	return c
}

// SetSnapshot sets the snapshot that a message carries.
func SetSnapshot(m *Message, s Snapshot) { m.Snapshot = s }

// Validate returns an error if a committed membership change is no longer valid.
func Validate(c *membership.RaftCluster, change ConfChange) error {
	return c.ValidateConfigurationChange(change)
}

// These are the same as in raft.go, but from the import path that raft has in etcd 3.5.
type (
	Progress     = tracker.Progress
	ProgressType = raft.ProgressType
)

const (
	None             = raft.None
	SnapshotFinish   = raft.SnapshotFinish
	SnapshotFailure  = raft.SnapshotFailure
	ProgressTypePeer = raft.ProgressTypePeer
	StateReplicate   = tracker.StateReplicate
	StateSnapshot    = tracker.StateSnapshot

	EntryNormal     = raftpb.EntryNormal
	EntryConfChange = raftpb.EntryConfChange
	MsgSnap         = raftpb.MsgSnap

	ConfChangeAddNode        = raftpb.ConfChangeAddNode
	ConfChangeAddLearnerNode = raftpb.ConfChangeAddLearnerNode
	ConfChangeRemoveNode     = raftpb.ConfChangeRemoveNode
	ConfChangeUpdateNode     = raftpb.ConfChangeUpdateNode
)
