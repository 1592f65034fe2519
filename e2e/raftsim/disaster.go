package raftsim

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// This file reads and changes a disk as package datadir does for a recovery.

// unapplied returns the entries at the end of the log that have not been applied.
func (d *disk) unapplied() []etcd.Entry {
	last, err := d.LastIndex()
	must(err)
	if last <= d.applied {
		return nil
	}
	entries, err := d.Entries(d.applied+1, last+1, math.MaxUint64)
	must(err)
	return entries
}

// memberLists returns the member list after the entries that are known to be committed, and the list after the whole
// log.
func (d *disk) memberLists() (now, next []recovery.Member) {
	members, _ := d.members.Members()
	now = make([]recovery.Member, 0, len(members))
	for _, m := range members {
		now = append(now, recovery.Member{ID: joiner.ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.IsLearner})
	}

	slices.SortFunc(now, func(a, b recovery.Member) int { return cmp.Compare(a.ID, b.ID) })
	state, _, err := d.InitialState()
	must(err)
	next = slices.Clone(now)
	for _, e := range d.unapplied() {
		if e.Type == etcd.EntryConfChange {
			next = applyToList(next, e)
		}
		if e.Index <= state.Commit {
			now = slices.Clone(next)
		}
	}

	return now, next
}

// applyToList returns the member list after the membership change in e. It may modify list.
func applyToList(list []recovery.Member, e etcd.Entry) []recovery.Member {
	change, with := readChange(e)
	i := slices.IndexFunc(list, func(m recovery.Member) bool { return m.ID == joiner.ID(change.NodeID) })
	switch {
	case change.Type == etcd.ConfChangeRemoveNode && i >= 0:
		return slices.Delete(list, i, i+1)
	case change.Type == etcd.ConfChangeUpdateNode && i >= 0:
		list[i].PeerURLs = with.PeerURLs
	case change.Type == etcd.ConfChangeRemoveNode, change.Type == etcd.ConfChangeUpdateNode: // the member is not in the list
	case with.IsPromote && i >= 0:
		list[i].Learner = false
	case i < 0:
		list = append(list, recovery.Member{ID: joiner.ID(change.NodeID), PeerURLs: with.PeerURLs, Learner: with.IsLearner})
	}

	return list
}

// survivor returns what "recover collect" finds on the disk of this server.
func (s *server) survivor() recovery.Survivor {
	state, _, err := s.disk.InitialState()
	must(err)
	term, last := s.disk.lastEntry()
	now, next := s.disk.memberLists()
	found := recovery.Survivor{
		Format:    recovery.Format,
		Host:      s.name,
		Unit:      "etcd.service",
		DataDir:   "data",
		Cluster:   s.cluster,
		Member:    joiner.ID(s.id),
		Name:      s.name,
		Members:   now,
		LastTerm:  term,
		LastIndex: last,
		Commit:    max(state.Commit, s.disk.applied),
		Checksum:  fmt.Sprint(state, last),
	}
	if len(s.disk.unapplied()) > 0 {
		found.Next = next
	}

	if left := s.disk.departure; left != nil && hasMember(next, s.id) { // makeSingleMember does not undo a removal
		found.Left = &recovery.Left{}
		for _, v := range left.Voters {
			found.Left.Voters = append(found.Left.Voters, recovery.Member{ID: v.ID, Name: v.Name, PeerURLs: v.PeerURLs})
		}
	}

	return found.Sealed()
}

// newest returns the server with the most up-to-date log.
func (c *Cluster) newest() *server { return slices.MaxFunc(c.currentServers(), compareLogs) }

func compareLogs(a, b *server) int {
	term, last := a.disk.lastEntry()
	otherTerm, otherLast := b.disk.lastEntry()
	return cmp.Or(cmp.Compare(term, otherTerm), cmp.Compare(last, otherLast))
}

// lastEntry returns the term and the index of the last entry.
func (d *disk) lastEntry() (term, last uint64) {
	last, err := d.LastIndex()
	must(err)
	term, err = d.Term(last)
	must(err)
	return term, last
}

// makeSingleMember appends the entries that make this server the only member and write the recovery marker, as
// package datadir does in a real write-ahead log.
func (s *server) makeSingleMember(mark joiner.RecoveryMarker) {
	d := s.disk
	state, _, err := d.InitialState()
	must(err)
	_, last := d.lastEntry()
	add := func(e etcd.Entry) {
		last++
		e.Term = state.Term
		e.Index = last
		must(d.Append([]etcd.Entry{e}))
	}

	_, next := d.memberLists()
	self := slices.IndexFunc(next, func(m recovery.Member) bool { return m.ID == joiner.ID(s.id) })
	next[0], next[self] = next[self], next[0] // if the server is a learner, it must be promoted before the voters are removed
	for _, m := range next {
		if change, needed := s.singleMemberChange(m); needed {
			change.ID = s.c.newProposal(nil)
			data, err := change.Marshal()
			must(err)
			add(etcd.Entry{Type: etcd.EntryConfChange, Data: data})
		}
	}

	add(etcd.Entry{Data: encodeNumber(s.c.newProposal(func(at *server) error {
		if at.disk.keys.marker == nil {
			at.disk.keys.marker = &mark
		}
		at.disk.keys.alarm = true
		at.disk.keys.recoveries++
		return nil
	}))})

	state.Commit = last
	must(d.SetHardState(state))
	s.c.acceptRecovery(d)
}

// singleMemberChange returns the change for member m that makes this server the only voter: a removal if m is another
// member, and a promotion if m is the server itself. The promotion is needed only for a learner.
func (s *server) singleMemberChange(m recovery.Member) (change etcd.ConfChange, needed bool) {
	if m.ID != joiner.ID(s.id) {
		return etcd.ConfChange{Type: etcd.ConfChangeRemoveNode, NodeID: uint64(m.ID)}, true
	}
	return addChange(membership.Member{ID: types.ID(s.id)}, true), m.Learner
}

// writes returns the client's writes that are on a disk, including those that have not been applied.
func (c *Cluster) writes(d *disk) []int {
	all := slices.Clone(d.keys.writes)
	for _, e := range d.unapplied() {
		if e.Type != etcd.EntryNormal || len(e.Data) == 0 {
			continue
		}
		if n, write := c.clientWrites[binary.BigEndian.Uint64(e.Data)]; write {
			all = append(all, n)
		}
	}
	return all
}

func hasMember(list []recovery.Member, id uint64) bool {
	return slices.ContainsFunc(list, func(m recovery.Member) bool { return m.ID == joiner.ID(id) })
}
