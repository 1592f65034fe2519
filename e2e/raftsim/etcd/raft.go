//go:build !etcd35

package etcd

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// These are the same in the raft of etcd 3.6 and 3.7. etcd35.go repeats them, because raft has another import path in 3.5.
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
