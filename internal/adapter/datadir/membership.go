package datadir

import (
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// The data contains the member list twice: in the database, and in the v2 store of the snapshot. Before
// 3.6, etcd reads only the store, and nothing repairs the database if the two differ. They differ after
// "etcdctl snapshot restore" of 3.4, which leaves the members and the removed members of the former
// cluster in the database (etcd-io/etcd#20967). They can also differ after --force-new-cluster.

var errTooManyChanges = unchecked("its log has more membership changes than elastic-etcd keeps in memory, which does not mean that it is damaged")

// membership returns the members in the database or the snapshot, updated by later changes
// in the WAL.
func (i *inspection) membership() membership {
	r, pending, ok := i.committedMembership()
	if !ok {
		return i.approximateMembership()
	}
	r.dropPendingRemovals(pending)
	return r
}

// committedMembership returns the members after the last change that is known to be committed, and
// the changes that follow. ok is false if not all changes are known.
func (i *inspection) committedMembership() (r membership, pending []raftlog.Change, ok bool) {
	storeIsCurrent := i.db.exists && i.db.usesV2Store() && !i.isDatabaseAhead()
	if !i.db.exists || storeIsCurrent {
		r, pending, ok = i.membershipFromStore()
		storeHasMembers := ok && len(r.members) > 0
		if !i.db.exists || storeHasMembers {
			return r, pending, ok
		}
	}

	r = newMembership(i.db.members, i.db.removed)
	committed, pending, ok := i.log.Changes(i.db.applied)
	for _, c := range committed {
		r.apply(c)
	}

	if i.isDatabaseAhead() { // the leader has replaced these entries
		pending = nil
	}

	return r, pending, ok
}

// usesV2Store reports whether etcd reads its members from the v2 store rather than from this database.
func (b *backend) usesV2Store() bool { return b.version.Major == 3 && b.version.Minor < 6 }

// membershipFromStore replays the log on the store of the snapshot.
func (i *inspection) membershipFromStore() (r membership, pending []raftlog.Change, ok bool) {
	r = storeMembership(i.snap.Store)
	committed, pending, ok := i.log.Changes(i.loadedSnapshot.Index)
	fromBootstrap := len(committed) > 0 && committed[0].Index == 1 // a log begins by adding the initial members
	storeMatches := len(r.members) > 0 && i.snap.Mark == i.loadedSnapshot
	hasBase := !i.db.exists || fromBootstrap || storeMatches
	ok = ok && hasBase
	applied := 0 // the database may know of a later commit than the WAL
	for applied < len(pending) && pending[applied].Index <= i.db.applied {
		applied++
	}

	for _, changes := range [][]raftlog.Change{committed, pending[:applied]} {
		for _, c := range changes {
			if !i.db.wasLearnerRejected(c, r) {
				r.apply(c)
			}
		}
	}

	return r, pending[applied:], ok
}

// wasLearnerRejected reports whether c adds a learner, and etcd rejected it because the cluster had too many learners.
// etcd 3.4 allows one learner. From 3.5 on the limit is configurable, so only the database shows whether the
// change was applied.
func (b *backend) wasLearnerRejected(c raftlog.Change, r membership) bool {
	id := joiner.ID(c.Member)
	if c.Kind != raftlog.AddLearner || !r.hasLearner() || slices.Contains(b.removed, id) ||
		slices.ContainsFunc(b.members, func(m joiner.Member) bool { return m.ID == id }) {
		return false
	}
	return c.Index <= b.applied || b.version.Minor == 4
}

// approximateMembership returns the members of data whose WAL may not have been read: those in the database
// or, if it lists none, those in the newest snapshot. An approximate list is still useful: before etcd starts
// on the data, elastic-etcd asks these members whether a recovery has left this host's member behind.
func (i *inspection) approximateMembership() membership {
	store := i.newestStore()
	switch {
	case len(i.db.members) == 0:
		return store
	case i.db.usesV2Store(): // a removal in the database may stem from a former cluster
		return newMembership(i.db.members, filter.Drop(i.db.removed, store.has))
	}
	return newMembership(i.db.members, i.db.removed)
}

// newestStore returns the members of the newest snapshot that can be read.
func (i *inspection) newestStore() membership {
	other := inspection{dirs: i.dirs}
	_ = other.findNewestSnapshot(func(snapFile) bool { return true }) // on an error, the result is empty
	return storeMembership(other.snap.Store)
}

// membershipWhileRunning returns the members of data that an etcd is writing to. It reads the WAL only if the
// member list in the database may be stale. Only a restore makes it stale, and every restore leaves a snapshot, so
// without a snapshot the database is used. If urlsOf is not zero and the database lacks the client URLs of that
// member, it also reads the WAL to find them (see Reader.NeedsClientURLs). The result final is false if the member
// list can change even while the database stays the same.
func (i *inspection) membershipWhileRunning(urlsOf joiner.ID) (r membership, final bool) {
	r = newMembership(i.db.members, i.db.removed)
	mayUseV2Store := i.db.usesV2Store() || !i.db.version.Known() // a database without a version may be that of etcd 3.5
	searchesURLs := mayUseV2Store && r.lacksClientURLs(urlsOf)
	if !i.db.usesV2Store() && !searchesURLs {
		return r, true
	}

	store := i.newestStore()
	storeAgrees := maps.Equal(store.removed, r.removed) && sameIDs(store, r)
	isCurrent := len(store.members) == 0 || storeAgrees
	if isCurrent && !searchesURLs {
		return r, true
	}

	segments, err := i.dirs.segments()
	if err != nil || i.readLog(segments) != nil || i.chooseSnapshot() != nil {
		return i.approximateMembership(), false
	}

	r, pending, ok := i.membershipFromStore()
	if !ok {
		return i.approximateMembership(), false
	}

	r.dropPendingRemovals(pending)
	return r, len(pending) == 0 && !r.lacksClientURLs(urlsOf)
}

func (ms membership) lacksClientURLs(id joiner.ID) bool {
	m, isMember := ms.members[id]
	return isMember && len(m.ClientURLs) == 0
}

func sameIDs(a, b membership) bool {
	return maps.EqualFunc(a.members, b.members, func(_, _ member) bool { return true })
}
