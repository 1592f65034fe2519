package datadir

import (
	"fmt"

	"github.com/sttts/elastic-etcd/datadir/raftlog"
)

// A follower of etcd 3.6 or later applies committed entries while it writes them to its WAL
// (etcdserver/raft.go). If it is killed then, its database is ahead of its WAL. It has not
// acknowledged these entries, so its leader sends them again, and etcd skips them.

// databaseAhead reports whether the database contains entries that the WAL lacks. That is possible even if
// the WAL is longer: it then ends with entries of a former leader, which were about to be replaced. The
// terms are only compared for a database of etcd 3.6 or later, because etcd 3.4 leaves a stale term in the
// database.
func (i *inspection) databaseAhead() bool {
	end, err := i.log.End(i.mark)
	if err != nil {
		return false
	}
	hasLaterTerm := i.db.format.Known() && i.db.term > end.Term
	return i.db.applied > end.Index || hasLaterTerm
}

// end returns the last entry that the data has, in the WAL or in the database.
func (i *inspection) end() (raftlog.Mark, error) {
	end, err := i.log.End(i.mark)
	if i.databaseAhead() {
		end = raftlog.Mark{Index: i.db.applied, Term: max(i.db.term, end.Term)}
	}
	return end, err
}

// aheadWarning returns a warning if the database is ahead of the WAL, and "" otherwise. A WAL that has
// lost acknowledged entries looks the same. Only the leader knows the difference, so package joiner checks
// for that case.
func (i *inspection) aheadWarning() string {
	if !i.databaseAhead() {
		return ""
	}
	text := fmt.Sprintf("%q has the data up to entry %d, which the WAL in %q lacks: ", i.db.path, i.db.applied, i.p.walDir)
	if len(i.membership().members) < 2 {
		return text + "no other member has the missing entries, so etcd skips as many writes, and may not serve"
	}
	return text + "this is normal if etcd was killed while it was catching up, and the leader will send the entries again"
}
