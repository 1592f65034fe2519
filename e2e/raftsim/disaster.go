package raftsim

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// This file reads and changes a disk as package datadir does for a recovery.

// unapplied returns the entries at the end of the log that are not applied.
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

// lists returns the members that are known to be committed, and those after the whole log.
func (d *disk) lists() (now, next []recovery.Member) {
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
			next = changed(next, e)
		}
		if e.Index <= state.Commit {
			now = slices.Clone(next)
		}
	}
	return now, next
}

func changed(list []recovery.Member, e etcd.Entry) []recovery.Member {
	change, with := readChange(e)
	i := slices.IndexFunc(list, func(m recovery.Member) bool { return m.ID == joiner.ID(change.NodeID) })
	switch {
	case change.Type == etcd.ConfChangeRemoveNode && i >= 0:
		return slices.Delete(list, i, i+1)
	case change.Type == etcd.ConfChangeUpdateNode && i >= 0:
		list[i].PeerURLs = with.PeerURLs
	case change.Type == etcd.ConfChangeRemoveNode, change.Type == etcd.ConfChangeUpdateNode: // of no member
	case with.IsPromote && i >= 0:
		list[i].Learner = false
	case i < 0:
		list = append(list, recovery.Member{ID: joiner.ID(change.NodeID), PeerURLs: with.PeerURLs, Learner: with.IsLearner})
	}
	return list
}

// survivor returns what recover collect finds on a disk.
func (s *server) survivor() recovery.Survivor {
	state, _, err := s.disk.InitialState()
	must(err)
	term, last := s.disk.end()
	now, next := s.disk.lists()
	found := recovery.Survivor{
		Format: recovery.Format, Host: s.name, Unit: "etcd.service", DataDir: "data", Cluster: s.cluster, Member: joiner.ID(s.id), Name: s.name,
		Members: now, LastTerm: term, LastIndex: last, Commit: max(state.Commit, s.disk.applied), Checksum: fmt.Sprint(state, last),
	}
	if len(s.disk.unapplied()) > 0 {
		found.Next = next
	}
	if left := s.disk.departure; left != nil && has(next, s.id) { // makeAlone does not undo a removal
		found.Left = &recovery.Left{}
		for _, v := range left.Voters {
			found.Left.Voters = append(found.Left.Voters, recovery.Member{ID: v.ID, Name: v.Name, PeerURLs: v.PeerURLs})
		}
	}
	return found.Sealed()
}

// newest returns the server whose log goes furthest.
func (c *Cluster) newest() *server { return slices.MaxFunc(c.servers, compareLogs) }

func compareLogs(a, b *server) int {
	term, last := a.disk.end()
	otherTerm, otherLast := b.disk.end()
	return cmp.Or(cmp.Compare(term, otherTerm), cmp.Compare(last, otherLast))
}

// end returns the term and the index of the last entry.
func (d *disk) end() (term, last uint64) {
	last, err := d.LastIndex()
	must(err)
	term, err = d.Term(last)
	must(err)
	return term, last
}

// makeAlone adds to the log what datadir.MakeAlone adds to a WAL.
func (s *server) makeAlone(mark joiner.Recovered) {
	d := s.disk
	state, _, err := d.InitialState()
	must(err)
	_, last := d.end()
	add := func(e etcd.Entry) {
		last++
		e.Term, e.Index = state.Term, last
		must(d.Append([]etcd.Entry{e}))
	}
	_, next := d.lists()
	self := slices.IndexFunc(next, func(m recovery.Member) bool { return m.ID == joiner.ID(s.id) })
	next[0], next[self] = next[self], next[0] // a learner is promoted first
	for _, m := range next {
		if change, needed := s.aloneBy(m); needed {
			change.ID = s.c.propose(nil)
			data, err := change.Marshal()
			must(err)
			add(etcd.Entry{Type: etcd.EntryConfChange, Data: data})
		}
	}
	add(etcd.Entry{Data: number(s.c.propose(func(at *server) error {
		if at.disk.keys.mark == nil {
			at.disk.keys.mark = &mark
		}
		at.disk.keys.alarm = true
		at.disk.keys.recoveries++
		return nil
	}))})
	state.Commit = last
	must(d.SetHardState(state))
	s.c.forgive(d)
}

// aloneBy returns the change by which a member does not vote beside the server any more, or
// by which the server votes.
func (s *server) aloneBy(m recovery.Member) (change etcd.ConfChange, needed bool) {
	if m.ID != joiner.ID(s.id) {
		return etcd.ConfChange{Type: etcd.ConfChangeRemoveNode, NodeID: uint64(m.ID)}, true
	}
	return addition(membership.Member{ID: types.ID(s.id)}, true), m.Learner
}

// writes are those of the client that a disk has, also at the end of its log.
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

func has(list []recovery.Member, id uint64) bool {
	return slices.ContainsFunc(list, func(m recovery.Member) bool { return m.ID == joiner.ID(id) })
}
