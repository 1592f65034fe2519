package datadir

import (
	"errors"
	"slices"

	"github.com/sttts/elastic-etcd/datadir/raftlog"
	"github.com/sttts/elastic-etcd/internal/etcd/revbump"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

// The data of a member that left its cluster may contain the member's own removal. For the last host to
// leave, it always does, because a cluster of two needs both members to commit that removal. etcd exits on
// such data, so a recovery undoes the removal: it omits the entry from the new segment, and adds the member
// back to the database.

// canReinstate reports whether a removal of this member, if the data has one, can be undone. That is
// impossible once a raft snapshot includes the removal, or if the database has entries that the WAL lacks.
func (i *inspection) canReinstate(self joiner.ID) bool {
	if r, _, _ := i.committedMembership(); r.has(self) {
		return true
	}
	committed, pending, ok := i.log.Changes(i.loadedSnapshot.Index)
	isOwnRemoval := func(c raftlog.Change) bool { return c.Kind == raftlog.RemoveMember && joiner.ID(c.Member) == self }
	return ok && !i.isDatabaseAhead() && slices.ContainsFunc(slices.Concat(committed, pending), isOwnRemoval)
}

// undoableDeparture returns what a recovery needs to know about the member's departure. It returns nil if the member
// did not leave, or if its removal cannot be undone. The data is then treated like that of any other
// removed member.
func (i *inspection) undoableDeparture(d joiner.Disk) *recovery.Left {
	departure := i.p.departure(d)
	if departure == nil || !i.canReinstate(d.MemberID) {
		return nil
	}
	left := &recovery.Left{Time: departure.Time}
	for _, v := range departure.Voters {
		left.Voters = append(left.Voters, recovery.Member{ID: v.ID, Name: v.Name, PeerURLs: v.PeerURLs})
	}
	return left
}

var errNoPeerURLs = errors.New("its member has left, and the peer URLs of this host are unknown")

// reinstate puts the member back into a database that has applied its removal. The name is left empty,
// because etcd publishes it at startup.
func (s *continuation) reinstate(db revbump.Database) error {
	if r := newMembership(s.db.members, s.db.removed); !s.reinstates || !r.removed[s.self] {
		return nil
	}
	if len(s.peerURLs) == 0 {
		return errNoPeerURLs
	}
	return db.Reinstate(uint64(s.self), s.peerURLs)
}
