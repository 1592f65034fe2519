package datadir

import (
	"fmt"

	"github.com/sttts/elastic-etcd/datadir/raftlog"
)

// A follower of etcd 3.6 or later applies committed entries while it writes them to its WAL
// (etcdserver/raft.go). If it is killed between the two, its database is ahead of its WAL. The follower has
// not acknowledged these entries, so the leader sends them again. etcd then writes them to the WAL, but does
// not apply them a second time.

// isDatabaseAhead reports whether the database contains entries that the WAL lacks. That is possible even if
// the WAL has the higher index: the WAL then ends with entries of a former leader, which were about to be
// replaced. The terms are only compared for a database of etcd 3.6 or later, because etcd 3.4 leaves a stale
// term in the database.
func (i *inspection) isDatabaseAhead() bool {
	end, err := i.log.End(i.loadedSnapshot)
	if err != nil {
		return false
	}
	hasLaterTerm := i.db.storageVersion.Known() && i.db.term > end.Term
	return i.db.applied > end.Index || hasLaterTerm
}

// lastEntry returns the index and term of the last entry in the WAL or, if the database is ahead, in the database.
func (i *inspection) lastEntry() (raftlog.Mark, error) {
	end, err := i.log.End(i.loadedSnapshot)
	if i.isDatabaseAhead() {
		end = raftlog.Mark{Index: i.db.applied, Term: max(i.db.term, end.Term)}
	}
	return end, err
}

// aheadWarning returns a warning if the database is ahead of the WAL, and "" otherwise. A WAL that has lost
// acknowledged entries looks the same. Only the leader knows which entries the member has acknowledged, so
// package joiner checks for that case.
func (i *inspection) aheadWarning() string {
	if !i.isDatabaseAhead() {
		return ""
	}
	text := fmt.Sprintf("%q has the data up to entry %d, which the WAL in %q lacks: ", i.db.path, i.db.applied, i.p.walDir)
	if len(i.membership().members) < 2 {
		return text + "no other member has the missing entries, so etcd skips as many writes, and may not serve"
	}
	return text + "this is normal if etcd was killed while it was catching up, and the leader will send the entries again"
}
