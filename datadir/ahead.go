package datadir

import (
	"fmt"

	"github.com/sttts/elastic-etcd/datadir/raftlog"
)

// A follower of etcd 3.6 or later applies committed entries while it writes them to its WAL
// (etcdserver/raft.go). If it is killed then, its database is ahead of its WAL. It has not
// acknowledged these entries, so its leader sends them again, and etcd skips them.

// ahead reports whether the database has entries that the WAL does not. The WAL may even be the
// longer one: it then ends with entries of a former leader, which were about to be replaced.
// Only a database of etcd 3.6 or later is asked for its term, as etcd 3.4 leaves a stale one there.
func (i *inspection) ahead() bool {
	end, err := i.log.End(i.mark)
	return err == nil && (i.db.applied > end.Index || i.db.format.Known() && i.db.term > end.Term)
}

// end returns the last entry that the data has, in the WAL or in the database.
func (i *inspection) end() (raftlog.Mark, error) {
	end, err := i.log.End(i.mark)
	if i.ahead() {
		end = raftlog.Mark{Index: i.db.applied, Term: max(i.db.term, end.Term)}
	}
	return end, err
}

// aheadWarning describes a database that is ahead, or returns "". A WAL that lost entries after
// they were acknowledged looks the same. Only the leader can tell (joiner, rolledBack).
func (i *inspection) aheadWarning() string {
	if !i.ahead() {
		return ""
	}
	text := fmt.Sprintf("%q has the data up to entry %d, which the WAL in %q lacks: ", i.db.path, i.db.applied, i.p.walDir)
	if len(i.roster().members) < 2 {
		return text + "no other member has the missing entries, so etcd skips as many writes, and may not serve"
	}
	return text + "that is usual if etcd was killed while it caught up, and the leader sends the entries again"
}
