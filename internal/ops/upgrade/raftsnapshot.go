package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// At startup, etcd replays its write-ahead log from the last raft snapshot, and newer versions panic on some old
// entries. There are two cases.
//
// Up to etcd 3.5, each member writes some entries in the format of the v2 API, and etcd 3.7.0 to 3.7.3 panic on them.
// Before it upgrades to 3.7, a member therefore saves a raft snapshot while running 3.6. It does so for later releases too,
// because a host that joins later would receive those entries, and may have an earlier etcd or elastic-etcd.
//
// etcd 3.4 logs a v2 quorum read for each request to /health, and etcd 3.6 panics on those. Before it upgrades to
// 3.6, such a member must have saved a raft snapshot while running 3.5.
//
// etcd saves a raft snapshot only every --snapshot-count entries, which can take weeks in a quiet cluster.

// crashesOn reports whether the target version of etcd would crash when it replays these entries.
func crashesOn(r datadir.V2Replay, target joiner.Version) bool {
	if target.Minor == 6 {
		return r.Requests
	}
	return target.Minor >= 7 && r.Entries
}

// crashesOnLog applies crashesOn to this host's write-ahead log. It returns false if the log cannot be read.
func crashesOnLog(p joiner.Policy, to joiner.Version) bool {
	for range 3 { // a read may fail while etcd writes
		if r, err := datadir.ReadV2Replay(p.DataDir, p.WALDir); err == nil {
			return crashesOn(r, to)
		}
	}
	return false
}

// oldEntriesText explains why the target version of etcd would crash on this host's write-ahead log.
func oldEntriesText(target joiner.Version) string {
	what := "entries of etcd 3.5 or older"
	affected := "3.7.0 to 3.7.3"
	if target.Minor == 6 {
		what = "quorum reads of the v2 API"
		affected = target.String()
	}
	return fmt.Sprintf("the write-ahead log of this host contains %s after its last raft snapshot, "+
		"and etcd %s would crash at startup when it replays them", what, affected)
}

func manualSnapshotHint(to joiner.Version) string {
	return fmt.Sprintf("restart this host's etcd 3.%d once with ETCD_SNAPSHOT_COUNT=1, and once more without it", to.Minor-1)
}

// Between two reads of the log, each of the writers adds entriesEach entries. If a write takes 10 ms, the 100,000
// entries that etcd 3.5 needs for a raft snapshot take half a minute.
const writers, entriesEach = 32, 128

// forceRaftSnapshot adds entries to the raft log until this host's member has saved a raft snapshot. Each entry
// deletes a key that does not exist, so no key and no revision changes.
func (m Member) forceRaftSnapshot(ctx context.Context, d joiner.Disk, from, to joiner.Version) error {
	p, store := m.Host.Settings().Policy, m.Host.Store(d.ClusterID)
	if m.DryRun || to != etcdbin.NextMinor(from) || !crashesOnLog(p, to) {
		return nil
	}
	if !d.Running {
		return exit.Refused(errors.New(oldEntriesText(to))).WithHintf("start its etcd %s, and run this command again", from)
	}
	logrole.Activity.In(m.Host.Log()).Info(oldEntriesText(to) + ": adding empty entries until etcd makes a snapshot")
	return addEntries(ctx, p, store, m.Host.Settings().Timeout, to)
}

// addEntries writes until this host's log contains nothing on which the target version of etcd would crash.
func addEntries(ctx context.Context, p joiner.Policy, store etcdapi.Store, timeout time.Duration, target joiner.Version) error {
	needsMore := func() bool { // a read may fail while etcd writes, and then no snapshot is proven
		r, err := datadir.ReadV2Replay(p.DataDir, p.WALDir)
		return err != nil || crashesOn(r, target)
	}
	return fillLog(ctx, timeout, target, needsMore, func(ctx context.Context) error {
		return store.Delete(ctx, rollout.Prefix+"none")
	})
}

// fillLog calls write in rounds, for as long as needsMore returns true. A failed write ends only the current round,
// because another member may just be restarting.
func fillLog(ctx context.Context, timeout time.Duration, to joiner.Version, needsMore func() bool, write func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for needsMore() {
		failures := make([]error, writers)
		var round sync.WaitGroup
		for i := range writers {
			round.Go(func() {
				for n := 0; n < entriesEach && failures[i] == nil; n++ {
					failures[i] = write(ctx)
				}
			})
		}
		round.Wait()
		if failures[0] != nil {
			sleep.For(ctx, time.Second)
		}
		if ctx.Err() != nil {
			return exit.NotNow(fmt.Errorf("%s, and it has made no snapshot yet (%s)", oldEntriesText(to), cmp.Or(failures[0], ctx.Err()).Error())).
				WithHintf("run this command again, or %s", manualSnapshotHint(to))
		}
	}

	return nil
}
