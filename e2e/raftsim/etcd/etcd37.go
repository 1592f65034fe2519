//go:build etcd37

package etcd

import (
	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// Release is the version of the simulated etcd.
var Release = semver.Version{Major: 3, Minor: 7, Patch: 5}

// raft 3.7 uses the new protobuf API, in which messages and their fields are pointers. These types give the messages
// the form that they have in 3.6.
type (
	Entry struct {
		Term, Index uint64
		Type        raftpb.EntryType
		Data        []byte
	}
	Message struct {
		Type     raftpb.MessageType
		From, To uint64
		Snapshot *Snapshot
		raw      *raftpb.Message
	}
	ConfChange struct {
		ID      uint64
		Type    raftpb.ConfChangeType
		NodeID  uint64
		Context []byte
	}
	ConfState struct{ Voters, Learners []uint64 }
	HardState struct{ Term, Vote, Commit uint64 }
	Snapshot  struct {
		Data     []byte
		Metadata SnapshotMetadata
	}
	SnapshotMetadata struct {
		ConfState   ConfState
		Index, Term uint64
	}
	Ready struct {
		HardState
		ReadStates                []raft.ReadState
		Entries, CommittedEntries []Entry
		Snapshot                  Snapshot
		Messages                  []Message
		raw                       raft.Ready
	}
)

// IsEmptySnap and IsEmptyHardState correspond to the functions of raft with the same names.
func IsEmptySnap(s Snapshot) bool       { return s.Metadata.Index == 0 }
func IsEmptyHardState(h HardState) bool { return h == HardState{} }

func entryToPB(e Entry) *raftpb.Entry {
	return &raftpb.Entry{Term: &e.Term, Index: &e.Index, Type: &e.Type, Data: e.Data}
}

func entriesFromPB(all []*raftpb.Entry) (list []Entry) {
	for _, e := range all {
		list = append(list, Entry{e.GetTerm(), e.GetIndex(), e.GetType(), e.GetData()})
	}
	return list
}

func hardStateToPB(h HardState) *raftpb.HardState {
	return &raftpb.HardState{Term: &h.Term, Vote: &h.Vote, Commit: &h.Commit}
}

func hardStateFromPB(h *raftpb.HardState) HardState {
	return HardState{h.GetTerm(), h.GetVote(), h.GetCommit()}
}

func confToPB(c ConfState) *raftpb.ConfState {
	return &raftpb.ConfState{Voters: c.Voters, Learners: c.Learners, AutoLeave: new(bool)}
}

func confFromPB(c *raftpb.ConfState) ConfState { return ConfState{c.GetVoters(), c.GetLearners()} }

func snapshotToPB(s Snapshot) *raftpb.Snapshot {
	return &raftpb.Snapshot{Data: s.Data, Metadata: &raftpb.SnapshotMetadata{ConfState: confToPB(s.Metadata.ConfState), Index: &s.Metadata.Index, Term: &s.Metadata.Term}}
}

func snapshotFromPB(s *raftpb.Snapshot) Snapshot {
	m := s.GetMetadata()
	return Snapshot{s.GetData(), SnapshotMetadata{confFromPB(m.GetConfState()), m.GetIndex(), m.GetTerm()}}
}

func (c ConfChange) raw() *raftpb.ConfChange {
	return &raftpb.ConfChange{Id: &c.ID, Type: &c.Type, NodeId: &c.NodeID, Context: c.Context}
}

// Marshal and Unmarshal write and read the data of an entry.
func (c ConfChange) Marshal() ([]byte, error) { return proto.Marshal(c.raw()) }

func (c *ConfChange) Unmarshal(data []byte) error {
	var raw raftpb.ConfChange
	err := proto.Unmarshal(data, &raw)
	*c = ConfChange{raw.GetId(), raw.GetType(), raw.GetNodeId(), raw.GetContext()}
	return err
}

// Log is the storage of a node.
type Log struct{ *raft.MemoryStorage }

// NewLog returns an empty log.
func NewLog() *Log { return &Log{raft.NewMemoryStorage()} }

func (l *Log) InitialState() (HardState, ConfState, error) {
	state, conf, err := l.MemoryStorage.InitialState()
	return hardStateFromPB(state), confFromPB(conf), err
}

func (l *Log) SetHardState(h HardState) error { return l.MemoryStorage.SetHardState(hardStateToPB(h)) }
func (l *Log) ApplySnapshot(s Snapshot) error { return l.MemoryStorage.ApplySnapshot(snapshotToPB(s)) }

func (l *Log) Entries(from, to, size uint64) ([]Entry, error) {
	all, err := l.MemoryStorage.Entries(from, to, size)
	return entriesFromPB(all), err
}

func (l *Log) Append(list []Entry) error {
	all := make([]*raftpb.Entry, 0, len(list))
	for _, e := range list {
		all = append(all, entryToPB(e))
	}
	return l.MemoryStorage.Append(all)
}

func (l *Log) CreateSnapshot(index uint64, conf *ConfState, data []byte) (Snapshot, error) {
	s, err := l.MemoryStorage.CreateSnapshot(index, confToPB(*conf), data)
	return snapshotFromPB(s), err
}

// logWithConf is a log that reports the applied membership at startup, which may be newer than that of its snapshot.
type logWithConf struct {
	*raft.MemoryStorage
	conf ConfState
}

func (s logWithConf) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	state, _, err := s.MemoryStorage.InitialState()
	return state, confToPB(s.conf), err
}

// Node is a raft node that takes and returns the types of this package.
type Node struct{ *raft.RawNode }

// NewNode starts a node with its log.
func NewNode(id uint64, log *Log, conf ConfState, applied uint64) (*Node, error) {
	node, err := raft.NewRawNode(&raft.Config{
		ID:              id,
		ElectionTick:    10,
		HeartbeatTick:   1,
		Storage:         logWithConf{log.MemoryStorage, conf},
		Applied:         applied,
		MaxSizePerMsg:   1 << 20,
		MaxInflightMsgs: 512,
		CheckQuorum:     true,
		PreVote:         true,
		Logger:          quiet{},
	})
	return &Node{node}, err
}

// Status is the part of raft's BasicStatus that the simulation uses.
type Status struct{ Lead, LeadTransferee, Term, Commit uint64 }

func (n *Node) BasicStatus() Status {
	s := n.RawNode.BasicStatus()
	return Status{s.Lead, s.LeadTransferee, s.GetTerm(), s.GetCommit()}
}

func (n *Node) Ready() Ready {
	r := n.RawNode.Ready()
	ready := Ready{hardStateFromPB(r.HardState), r.ReadStates, entriesFromPB(r.Entries), entriesFromPB(r.CommittedEntries), snapshotFromPB(r.Snapshot), nil, r}
	for _, m := range r.Messages {
		ready.Messages = append(ready.Messages, Message{m.GetType(), m.GetFrom(), m.GetTo(), nil, m})
	}
	return ready
}

func (n *Node) Advance(r Ready) { n.RawNode.Advance(r.raw) }

func (n *Node) Step(m Message) error {
	if m.Snapshot != nil {
		m.raw.Snapshot = snapshotToPB(*m.Snapshot)
	}
	return n.RawNode.Step(m.raw)
}

func (n *Node) ProposeConfChange(c ConfChange) error { return n.RawNode.ProposeConfChange(c.raw()) }

func (n *Node) ApplyConfChange(c ConfChange) *ConfState {
	state := confFromPB(n.RawNode.ApplyConfChange(c.raw()))
	return &state
}

// SetSnapshot sets the snapshot that a message carries.
func SetSnapshot(m *Message, s Snapshot) { m.Snapshot = &s }

// Validate returns an error if a committed membership change is no longer valid.
func Validate(c *membership.RaftCluster, change ConfChange) error {
	return c.ValidateConfigurationChange(change.raw(), membership.ApplyBoth)
}
