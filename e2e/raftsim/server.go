package raftsim

import (
	"encoding/binary"
	"encoding/json"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// server is the etcd of a host. Its node is nil while it is not running.
type server struct {
	c             *Cluster
	cluster       joiner.ID
	id            uint64
	name          string
	url           string // its peer URL
	disk          *disk
	node          *etcd.Node
	members       *membership.RaftCluster
	frozen        bool
	frozenAt      time.Time
	reconnectedAt time.Time // when its peers last connected again after a read timeout
	moved         bool      // it has changed its peer URL
	isOld         bool      // its data is that of an earlier deployment
	drift         int       // by how many percent its clock is too fast
	tickPercent   int       // how much of the next tick has passed on its own clock
	startedAt     time.Time // when its current process started
	replayed      uint64    // the index of the last entry that it applied during that start
	version       joiner.Version
	release       string

	results     map[uint64]*result // by number, the proposals whose results are awaited
	reads       map[uint64]uint64  // by number, the index that a linearizable read must wait for
	nextPublish time.Time          // when it next tries to publish its name
}

// boot starts the server on its disk. The server applies the entries that it knows to be committed before others can
// reach it.
func (s *server) boot() {
	s.load()
	s.c.oldEtcdRan = s.c.oldEtcdRan || s.isOld
	node, err := etcd.NewNode(s.id, s.disk.Log, s.disk.conf, s.disk.applied)
	must(err)
	s.node = node
	s.frozen = false
	s.startedAt = s.c.now
	s.nextPublish = s.c.now
	s.version, s.release = s.c.installedEtcd(s.url)
	s.results = map[uint64]*result{}
	s.reads = map[uint64]uint64{}
	s.work()
	s.replayed = s.disk.applied
}

func (s *server) freeze() {
	if !s.frozen {
		s.frozen = true
		s.frozenAt = s.c.now
	}
}

func (s *server) thaw() {
	s.reconnect()
	s.frozen = false
}

// load reads the members from the disk.
func (s *server) load() {
	s.members = s.disk.members.Open(types.ID(s.id), types.ID(s.cluster))
}

func (s *server) isRunning() bool { return s.node != nil }

// isAnswering reports whether the server answers requests.
func (s *server) isAnswering() bool { return s.isRunning() && !s.frozen }

// tick advances the raft node by one tick of the history. If the server's clock drifts, that can be zero or two raft
// ticks.
func (s *server) tick() {
	for s.tickPercent += 100 + s.drift; s.tickPercent >= 100; s.tickPercent -= 100 {
		s.node.Tick()
	}
}

// work processes everything that the raft node has ready: it saves entries, sends messages and applies committed
// entries.
func (s *server) work() {
	defer s.recoverPanic()
	s.c.workCount++
	for s.isRunning() && s.node.HasReady() {
		ready := s.node.Ready()
		s.save(&ready)
		for i := range ready.Messages {
			if m := &ready.Messages[i]; m.Type == etcd.MsgSnap {
				etcd.SetSnapshot(m, s.currentSnapshot())
			}
		}
		s.c.send(ready.Messages)
		for _, r := range ready.ReadStates {
			s.reads[binary.BigEndian.Uint64(r.RequestCtx)] = r.Index
		}
		for _, e := range ready.CommittedEntries {
			s.apply(e)
		}
		if s.isRunning() { // it has exited if it applied its own removal
			s.node.Advance(ready)
		}
	}
}

// recoverPanic must be deferred. If raft panics because one of its invariants is broken, it stops the server and
// records a violation. No membership change may cause that.
func (s *server) recoverPanic() {
	if p := recover(); p != nil {
		s.node = nil
		if s.c.lostWrite == 0 { // raft does not expect that a majority loses its past
			s.c.violation("the etcd of member %x panics: %v", s.id, p)
		}
	}
}

func (s *server) save(ready *etcd.Ready) {
	if !etcd.IsEmptySnap(ready.Snapshot) {
		must(s.disk.ApplySnapshot(ready.Snapshot))
		from := s.c.snapshots[binary.BigEndian.Uint64(ready.Snapshot.Data)]
		s.disk.members, s.disk.memberList, s.disk.keys = from.members.Clone(), from.listed, from.keys.clone()
		s.disk.conf = ready.Snapshot.Metadata.ConfState
		s.disk.applied = ready.Snapshot.Metadata.Index
		s.load()
		s.noteWrongQuorum()
	}
	if !etcd.IsEmptyHardState(ready.HardState) {
		must(s.disk.SetHardState(ready.HardState))
	}
	must(s.disk.Append(ready.Entries))
}

func (s *server) apply(e etcd.Entry) {
	if e.Index <= s.disk.applied {
		return
	}

	s.disk.applied = e.Index
	s.c.checkEntry(s, e)
	switch e.Type {
	case etcd.EntryConfChange:
		read := s.parseChange(e)
		s.reply(read.change.ID, s.reconfigure(read))
	case etcd.EntryNormal:
		if len(e.Data) > 0 {
			n := binary.BigEndian.Uint64(e.Data)
			s.reply(n, s.c.proposals[n](s))
		}
	}

	if first, _ := s.disk.FirstIndex(); s.isRunning() && e.Index >= first+s.c.snapshotInterval() {
		s.snapshot(e.Index, s.c.snapshotInterval()/4)
	}
}

func (s *server) reply(n uint64, err error) {
	if r, waited := s.results[n]; waited {
		delete(s.results, n)
		*r = result{true, err}
	}
}

// currentSnapshot returns a snapshot of everything that the server has applied. This is what etcd sends to a
// follower, and not the last snapshot of its log (createMergedSnapshotMessage).
func (s *server) currentSnapshot() etcd.Snapshot {
	term, err := s.disk.Term(s.disk.applied)
	must(err)
	return etcd.Snapshot{Data: s.saveSnapshotContent(), Metadata: etcd.SnapshotMetadata{ConfState: s.disk.conf, Index: s.disk.applied, Term: term}}
}

// saveSnapshotContent stores the server's state in the Cluster, and returns the encoded index under which it is
// stored.
func (s *server) saveSnapshotContent() []byte {
	s.c.snapshots = append(s.c.snapshots, snapshotContent{s.disk.members.Clone(), s.disk.memberList, s.disk.keys.clone()})
	return encodeNumber(uint64(len(s.c.snapshots) - 1))
}

// snapshot takes a raft snapshot at index, and compacts the log except for the last keeps entries before it.
func (s *server) snapshot(index, keeps uint64) {
	_, err := s.disk.CreateSnapshot(index, &s.disk.conf, s.saveSnapshotContent())
	must(err)
	must(s.disk.Compact(index - keeps))
}

// parsedChange is a membership change that has been read from a log entry and validated.
type parsedChange struct {
	change  etcd.ConfChange
	context membership.ConfigChangeContext
	invalid error
	after   cachedMemberList
}

// parseChange parses and validates a membership change. The result is cached, so this happens once for all members.
func (s *server) parseChange(e etcd.Entry) *parsedChange {
	read := s.c.changes[string(e.Data)]
	if read == nil {
		read = new(parsedChange)
		read.change, read.context = readChange(e)
		read.invalid = etcd.Validate(s.members, read.change)
		s.c.changes[string(e.Data)] = read
	}
	return read
}

func readChange(e etcd.Entry) (change etcd.ConfChange, with membership.ConfigChangeContext) {
	must(change.Unmarshal(e.Data))
	if change.Type != etcd.ConfChangeRemoveNode {
		must(json.Unmarshal(change.Context, &with))
	}
	return change, with
}

// reconfigure applies a membership change as etcd does (server.go, applyConfChange).
func (s *server) reconfigure(read *parsedChange) error {
	change, with := read.change, read.context
	if read.invalid != nil {
		change.NodeID = etcd.None
		s.node.ApplyConfChange(change)
		return read.invalid
	}

	s.c.checkChange(s, change)
	s.disk.conf = *s.node.ApplyConfChange(change)
	id := types.ID(change.NodeID)
	s.disk.memberList = &read.after
	switch {
	case change.Type == etcd.ConfChangeRemoveNode:
		s.members.RemoveMember(id, membership.ApplyBoth)
		if uint64(id) == s.id {
			s.node = nil // etcd exits
		}
	case change.Type == etcd.ConfChangeUpdateNode:
		s.members.UpdateRaftAttributes(id, with.RaftAttributes, membership.ApplyBoth)
	case with.IsPromote:
		s.members.PromoteMember(id, membership.ApplyBoth)
	default:
		s.members.AddMember(&with.Member, membership.ApplyBoth)
	}

	return nil
}

// publishIfDue proposes the server's name and client URL, once a second until the cluster has stored them.
func (s *server) publishIfDue() {
	if s.self() == nil || s.isPublished() || s.c.now.Before(s.nextPublish) {
		return
	}
	s.nextPublish = s.c.now.Add(time.Second)
	id := types.ID(s.id)
	as := membership.Attributes{Name: s.name, ClientURLs: []string{clientURL(s.url)}}
	after := new(cachedMemberList)
	_ = s.node.Propose(encodeNumber(s.c.newProposal(func(at *server) error {
		at.members.UpdateAttributes(id, as, membership.ApplyBoth)
		at.disk.memberList = after
		return nil
	})))
}

// isPublished reports whether the member list has the server's current client URL.
func (s *server) isPublished() bool {
	self := s.self()
	if self == nil || len(self.ClientURLs) == 0 {
		return false
	}
	return !s.moved || slices.Contains(self.ClientURLs, clientURL(s.url))
}

func encodeNumber(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func must(err error) {
	if err != nil {
		panic(err)
	}
}
