package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Up to 3.5, each member writes some entries of the log in the format of the API v2. etcd replays the log from
// its last raft snapshot, and 3.7 panics at such an entry. So a member must have made a raft snapshot with 3.6.
// Likewise, 3.4 logs a quorum read of the API v2 for each request for /health, and 3.6 panics at that. So such a
// member must have made one with 3.5. etcd makes one only after --snapshot-count entries, which takes a quiet
// cluster weeks.

// endsOn reports whether an etcd would end on what it replays.
func endsOn(r datadir.V2Replay, to joiner.Version) bool {
	return (to.Minor == 6 && r.Requests) || (to.Minor >= 7 && r.Entries)
}

// endsOnLog is endsOn for the log of this host. It is false if that cannot be read.
func endsOnLog(p joiner.Policy, to joiner.Version) bool {
	for range 3 { // a read may fail while etcd writes
		if r, err := datadir.ReadV2Replay(p.DataDir, p.WALDir); err == nil {
			return endsOn(r, to)
		}
	}
	return false
}

// oldEntries says why an etcd would end on the log.
func oldEntries(to joiner.Version) string {
	what := "entries of etcd 3.5 or older"
	if to.Minor == 6 {
		what = "quorum reads of the v2 API"
	}
	return fmt.Sprintf("the write-ahead log of this host contains %s after its last raft snapshot, and etcd %s would crash at startup when it replays them", what, to)
}

func snapshotOnce(to joiner.Version) string {
	return fmt.Sprintf("restart this host's etcd 3.%d once with ETCD_SNAPSHOT_COUNT=1, and once more without it", to.Minor-1)
}

// Between two reads of the log, each of the writers adds this many entries. If a write takes 10 ms, the
// 100,000 entries of etcd 3.5 take half a minute.
const writers, entriesEach = 32, 128

// forceRaftSnapshot adds entries to the log until this host's member has made a raft snapshot. They delete a
// key that does not exist, so they change no key and no revision.
func (m Member) forceRaftSnapshot(ctx context.Context, from, to joiner.Version) error {
	p, store := m.settings().Policy, m.Host.Store(m.Host.Latest().Disk.ClusterID)
	if m.DryRun || to != after(from) || !endsOnLog(p, to) {
		return nil
	}
	if !m.Host.Latest().Disk.Running {
		return exit.Refused(fmt.Errorf("%s; what to do: start its etcd %s, and run this command again", oldEntries(to), from))
	}
	m.log().Info(oldEntries(to) + ": adding empty entries until etcd makes a snapshot")
	return addEntries(ctx, p, store, m.settings().Timeout, to)
}

// addEntries writes until the log of this host has nothing on which etcd would crash in a version.
func addEntries(ctx context.Context, p joiner.Policy, store etcdapi.Store, timeout time.Duration, to joiner.Version) error {
	due := func() bool { // a read may fail while etcd writes, and that shows no snapshot
		r, err := datadir.ReadV2Replay(p.DataDir, p.WALDir)
		return err != nil || endsOn(r, to)
	}
	return fillLog(ctx, timeout, to, due, func(ctx context.Context) error {
		return store.Delete(ctx, rollout.Prefix+"none")
	})
}

// fillLog calls write for as long as due. Another member may restart meanwhile, so a failure ends only one round.
func fillLog(ctx context.Context, timeout time.Duration, to joiner.Version, due func() bool, write func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for due() {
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
			return exit.NotNow(fmt.Errorf("%s, and it has made no snapshot yet (%v); what to do: run this command again, or %s", oldEntries(to), cmp.Or(failures[0], ctx.Err()), snapshotOnce(to)))
		}
	}
	return nil
}
