//go:build !etcd35 && !etcd37

package etcd

import (
	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// Release is the version of the simulated etcd.
var Release = semver.Version{Major: 3, Minor: 6, Patch: 18}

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

// SetSnapshot sets the snapshot that a message carries.
func SetSnapshot(m *Message, s Snapshot) { m.Snapshot = &s }

// Validate returns an error if a committed membership change is no longer valid.
func Validate(c *membership.RaftCluster, change ConfChange) error {
	return c.ValidateConfigurationChange(change, membership.ApplyBoth)
}
