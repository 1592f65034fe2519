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

// server is the etcd of a host. Its node is nil while it does not run.
type server struct {
	c        *Cluster
	cluster  joiner.ID
	id       uint64
	name     string
	url      string // its peer URL
	disk     *disk
	node     *etcd.Node
	members  *membership.RaftCluster
	frozen   bool
	moved    bool      // to another peer URL
	drift    int       // percent by which its clock is too fast
	due      int       // percent of a tick that have passed on its clock
	since    time.Time // when it started
	replayed uint64    // the last entry that it applied then
	version  joiner.Version
	release  string

	results map[uint64]*result // of the proposals that are waited for
	reads   map[uint64]uint64  // the index that a linearizable read must wait for
	publish time.Time          // when it publishes its name next
}

// boot starts the server with its disk. It applies what it knows to be committed before others
// reach it.
func (s *server) boot() {
	s.load()
	s.c.ran[s.url] = true
	node, err := etcd.NewNode(s.id, s.disk.Log, s.disk.conf, s.disk.applied)
	must(err)
	s.node, s.frozen, s.since, s.publish = node, false, s.c.now, s.c.now
	s.version, s.release = s.c.etcdOf(s.url)
	s.results, s.reads = map[uint64]*result{}, map[uint64]uint64{}
	s.work()
	s.replayed = s.disk.applied
}

// load reads the members from the disk.
func (s *server) load() {
	s.members = s.disk.members.Open(types.ID(s.id), types.ID(s.cluster))
}

func (s *server) runs() bool { return s.node != nil }

// answers reports whether the server answers requests.
func (s *server) answers() bool { return s.runs() && !s.frozen }

// tick lets one tick of the history pass, which may be none or two by the clock of the server.
func (s *server) tick() {
	for s.due += 100 + s.drift; s.due >= 100; s.due -= 100 {
		s.node.Tick()
	}
}

// work does everything that raft has for the server to do.
func (s *server) work() {
	defer s.crash()
	s.c.works++
	for s.runs() && s.node.HasReady() {
		ready := s.node.Ready()
		s.save(&ready)
		for i := range ready.Messages {
			if m := &ready.Messages[i]; m.Type == etcd.MsgSnap {
				etcd.SetSnapshot(m, s.current())
			}
		}
		s.c.send(ready.Messages)
		for _, r := range ready.ReadStates {
			s.reads[binary.BigEndian.Uint64(r.RequestCtx)] = r.Index
		}
		for _, e := range ready.CommittedEntries {
			s.apply(e)
		}
		if s.runs() { // not removed
			s.node.Advance(ready)
		}
	}
}

// crash ends a server whose raft panics, as it does if a rule of its own is broken. No change of
// the membership may lead to that.
func (s *server) crash() {
	if p := recover(); p != nil {
		s.node = nil
		s.c.fault("the etcd of member %x panics: %v", s.id, p)
	}
}

func (s *server) save(ready *etcd.Ready) {
	if !etcd.IsEmptySnap(ready.Snapshot) {
		must(s.disk.ApplySnapshot(ready.Snapshot))
		from := s.c.images[binary.BigEndian.Uint64(ready.Snapshot.Data)]
		s.disk.members, s.disk.listed, s.disk.keys = from.members.Clone(), from.listed, from.keys.clone()
		s.disk.conf, s.disk.applied = ready.Snapshot.Metadata.ConfState, ready.Snapshot.Metadata.Index
		s.load()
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
	s.c.compare(s, e)
	switch e.Type {
	case etcd.EntryConfChange:
		read := s.change(e)
		s.reply(read.change.ID, s.reconfigure(read))
	case etcd.EntryNormal:
		if len(e.Data) > 0 {
			n := binary.BigEndian.Uint64(e.Data)
			s.reply(n, s.c.proposals[n](s))
		}
	}
	if first, _ := s.disk.FirstIndex(); s.runs() && e.Index >= first+s.c.snapshotEvery() {
		s.snapshot(e.Index, s.c.snapshotEvery()/4)
	}
}

func (s *server) reply(n uint64, err error) {
	if r, waited := s.results[n]; waited {
		delete(s.results, n)
		*r = result{true, err}
	}
}

// current returns a snapshot of everything that is applied. etcd sends such a one, and not
// the last one of its log (createMergedSnapshotMessage).
func (s *server) current() etcd.Snapshot {
	term, err := s.disk.Term(s.disk.applied)
	must(err)
	return etcd.Snapshot{Data: s.image(), Metadata: etcd.SnapshotMetadata{ConfState: s.disk.conf, Index: s.disk.applied, Term: term}}
}

// image keeps the content of a snapshot, and returns its number.
func (s *server) image() []byte {
	s.c.images = append(s.c.images, image{s.disk.members.Clone(), s.disk.listed, s.disk.keys.clone()})
	return number(uint64(len(s.c.images) - 1))
}

// snapshot makes a snapshot, and keeps some entries before it.
func (s *server) snapshot(index, keeps uint64) {
	_, err := s.disk.CreateSnapshot(index, &s.disk.conf, s.image())
	must(err)
	must(s.disk.Compact(index - keeps))
}

// changeRead is a change of the membership from a log.
type changeRead struct {
	change  etcd.ConfChange
	with    membership.ConfigChangeContext
	invalid error
	after   listing
}

// change reads and validates a change once for all members.
func (s *server) change(e etcd.Entry) *changeRead {
	read := s.c.changes[string(e.Data)]
	if read == nil {
		read = new(changeRead)
		read.change, read.with = readChange(e)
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

// reconfigure applies a change of the membership like etcd (server.go, applyConfChange).
func (s *server) reconfigure(read *changeRead) error {
	change, with := read.change, read.with
	if read.invalid != nil {
		change.NodeID = etcd.None
		s.node.ApplyConfChange(change)
		return read.invalid
	}
	s.c.watch(s, change)
	s.disk.conf = *s.node.ApplyConfChange(change)
	id := types.ID(change.NodeID)
	s.disk.listed = &read.after
	switch {
	case change.Type == etcd.ConfChangeRemoveNode:
		s.members.RemoveMember(id, membership.ApplyBoth)
		if uint64(id) == s.id {
			s.node = nil // etcd ends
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

// publishes lets the server publish its name and its client URLs until they are stored.
func (s *server) publishes() {
	if s.self() == nil || s.published() || s.c.now.Before(s.publish) {
		return
	}
	s.publish = s.c.now.Add(time.Second)
	id, as := types.ID(s.id), membership.Attributes{Name: s.name, ClientURLs: []string{clientURL(s.url)}}
	after := new(listing)
	_ = s.node.Propose(number(s.c.propose(func(at *server) error {
		at.members.UpdateAttributes(id, as, membership.ApplyBoth)
		at.disk.listed = after
		return nil
	})))
}

// published reports whether the cluster lists the server with its client URL.
func (s *server) published() bool {
	self := s.self()
	return self != nil && len(self.ClientURLs) > 0 && (!s.moved || slices.Contains(self.ClientURLs, clientURL(s.url)))
}

func number(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func must(err error) {
	if err != nil {
		panic(err)
	}
}
