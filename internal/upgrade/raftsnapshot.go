package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/order"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
)

// Up to 3.5, each member writes some entries of the log in the format of the API v2. etcd replays the log from
// its last raft snapshot, and 3.7 panics at such an entry. So a member must have made a raft snapshot with 3.6.
// etcd makes one only after --snapshot-count entries, which takes a quiet cluster weeks.

// endsOnLog reports whether an etcd would end on the log of this host.
func endsOnLog(p joiner.Policy, to joiner.Version) bool {
	return to.Minor >= 7 && datadir.ReplaysV2Format(p.DataDir, p.WALDir)
}

const (
	oldEntries   = "the log of this host has entries of etcd 3.5 or older after its last raft snapshot, and etcd 3.7 would end on them"
	snapshotOnce = "restart this host's etcd 3.6 once with ETCD_SNAPSHOT_COUNT=1, and once more without it"

	// Between two reads of the log, each of the writers adds this many entries.
	writers, entriesEach = 16, 128
)

// forceRaftSnapshot adds entries to the log until this host's member has made a raft snapshot. They delete a
// key that does not exist, so they change no key and no revision.
func (m Member) forceRaftSnapshot(ctx context.Context, to joiner.Version) error {
	p, store := m.Host.Settings.Policy, m.Host.API.Store(m.Host.Last.Disk.ClusterID)
	if m.DryRun || !endsOnLog(p, to) {
		return nil
	}
	if !m.Host.Last.Disk.Running {
		return exit.Refused(errors.New(oldEntries + "; what to do: start its etcd 3.6, and run this command again"))
	}
	m.Host.Reporter.Log.Info(oldEntries + ": adding empty entries until etcd makes a snapshot")
	return fillLog(ctx, m.Host.Settings.Timeout, func() bool { return endsOnLog(p, to) }, func(ctx context.Context) error {
		return store.Delete(ctx, order.Prefix+"none")
	})
}

// fillLog calls write for as long as due. Another member may restart meanwhile, so a failure ends only one round.
func fillLog(ctx context.Context, timeout time.Duration, due func() bool, write func(context.Context) error) error {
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
			pause.For(ctx, time.Second)
		}
		if ctx.Err() != nil {
			return exit.NotNow(fmt.Errorf("%s, and it has made no snapshot yet (%v); what to do: run this command again, or %s", oldEntries, cmp.Or(failures[0], ctx.Err()), snapshotOnce))
		}
	}
	return nil
}
