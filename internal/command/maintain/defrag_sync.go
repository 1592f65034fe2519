package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// A defragmentation writes a copy of the database, and renames it over the original. An etcd with the defect defrag-unsynced
// does not fsync the directory afterwards, so a power cut can bring the original back.
//
// At first that is harmless, because etcd replays the missing writes from its write-ahead log. But the replay begins at the last
// raft snapshot, and etcd does not start if the database is older than that. So the rename must be on disk before the next
// raft snapshot is.

// syncDefrag makes a finished defragmentation of this host's member durable, unless its etcd does that itself. A failure is only
// a warning, because the next run tries again, and because --nospace must go on to clear the alarm.
func (r *Run) syncDefrag(own joiner.Member) {
	if r.DryRun || !own.LeavesDefragUnsynced() {
		return
	}

	if err := datadir.SyncDatabaseDir(r.Host.Settings().Policy.DataDir); err != nil {
		r.Host.Reporter().Warn("a power cut could undo a recent defragmentation, because the directory of the database was not flushed to disk: "+err.Error(),
			advice.Of("check the disk, and run: sync"))
	}
}

// syncEarlierDefrag covers a defragmentation whose end this host has not seen, because the run was interrupted, or because
// another host or etcdctl requested it. Nothing records those, so every run syncs the directory, which is cheap if it has not
// changed.
func syncEarlierDefrag(_ context.Context, r *Run) error {
	r.syncDefrag(r.status().Own())
	return nil
}
