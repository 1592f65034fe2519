package datadir

import (
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/datadir/raftlog"
	"github.com/sttts/elastic-etcd/joiner"
)

// The data has its members twice: in the database, and in the v2 store of the snapshot. Before
// 3.6, etcd reads only the store, and nothing mends the database if it differs. It does after
// "etcdctl snapshot restore" of 3.4, which leaves the members and the removed members of the
// former cluster there (etcd-io/etcd#20967), and can after --force-new-cluster.

var errChanges = unchecked("its log has more changes of the members than elastic-etcd keeps in memory: that is no damage")

// roster returns the members in the database or the snapshot, updated by later changes
// in the WAL.
func (i *inspection) roster() roster {
	r, pending, ok := i.settled()
	if !ok {
		return i.roughRoster()
	}
	r.drop(pending)
	return r
}

// settled returns the members after the last change that is known to be committed, and
// the changes that follow. ok is false if not all changes are known.
func (i *inspection) settled() (r roster, pending []raftlog.Change, ok bool) {
	if !i.db.there || i.db.besideStore() && !i.ahead() {
		if r, pending, ok = i.fromStore(); !i.db.there || ok && len(r.members) > 0 {
			return r, pending, ok
		}
	}
	r = newRoster(i.db.members, i.db.removed)
	committed, pending, ok := i.log.Changes(i.db.applied)
	for _, c := range committed {
		r.apply(c)
	}
	if i.ahead() { // the leader has replaced these entries
		pending = nil
	}
	return r, pending, ok
}

// besideStore reports whether the v2 store counts, and not this database.
func (d *backend) besideStore() bool { return d.version.Major == 3 && d.version.Minor < 6 }

// fromStore replays the log on the store of the snapshot.
func (i *inspection) fromStore() (r roster, pending []raftlog.Change, ok bool) {
	r = storeRoster(i.snap.Store)
	committed, pending, ok := i.log.Changes(i.mark.Index)
	founded := len(committed) > 0 && committed[0].Index == 1 // a log begins by adding the founders
	ok = ok && (!i.db.there || founded || len(r.members) > 0 && i.snap.Mark == i.mark)
	applied := 0 // the database may know of a later commit than the WAL
	for applied < len(pending) && pending[applied].Index <= i.db.applied {
		applied++
	}
	for _, changes := range [][]raftlog.Change{committed, pending[:applied]} {
		for _, c := range changes {
			if !i.db.rejected(c, r) {
				r.apply(c)
			}
		}
	}
	return r, pending[applied:], ok
}

// rejected reports whether etcd did not add a learner, because it had too many. The limit is
// a flag from 3.5 on, so only the database tells.
func (d *backend) rejected(c raftlog.Change, r roster) bool {
	id := joiner.ID(c.Member)
	if c.Kind != raftlog.AddLearner || !r.hasLearner() || slices.Contains(d.removed, id) ||
		slices.ContainsFunc(d.members, func(m joiner.Member) bool { return m.ID == id }) {
		return false
	}
	return c.Index <= d.applied || d.version.Minor == 4
}

// roughRoster returns the members of data whose WAL may be unread: those of the database, or
// else of the newest snapshot. If etcd starts, they are asked whether a recovery has left it behind.
func (i *inspection) roughRoster() roster {
	store := i.newestStore()
	switch {
	case len(i.db.members) == 0:
		return store
	case i.db.besideStore(): // a removal in the database may be of a former cluster
		return newRoster(i.db.members, slices.DeleteFunc(slices.Clone(i.db.removed), store.has))
	}
	return newRoster(i.db.members, i.db.removed)
}

// newestStore returns the members of the newest snapshot that can be read.
func (i *inspection) newestStore() roster {
	other := inspection{p: i.p}
	_ = other.newest(func(snapFile) bool { return true }) // then there are none
	return storeRoster(other.snap.Store)
}

// whileRunning returns the members of data that an etcd is writing to. It reads the WAL only
// if the database may be stale. Every restore leaves a snapshot, so without one it is not.
// final is false if the result may change although the database does not.
func (i *inspection) whileRunning() (r roster, final bool) {
	r = newRoster(i.db.members, i.db.removed)
	if !i.db.besideStore() {
		return r, true
	}
	store := i.newestStore()
	if len(store.members) == 0 || maps.Equal(store.removed, r.removed) && sameIDs(store, r) {
		return r, true
	}
	segments, err := i.p.segments()
	if err != nil || i.read(segments) != nil || i.choose() != nil {
		return i.roughRoster(), false
	}
	r, pending, ok := i.fromStore()
	if !ok {
		return i.roughRoster(), false
	}
	r.drop(pending)
	return r, len(pending) == 0
}

func sameIDs(a, b roster) bool {
	return maps.EqualFunc(a.members, b.members, func(_, _ member) bool { return true })
}
