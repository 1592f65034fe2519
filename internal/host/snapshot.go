package host

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/backup"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

const (
	// firstTime limits a snapshot before a removal. A run that does not probe for 15 s has to watch
	// a dead member again, for the whole of -dead-after (joiner.Ledger).
	firstTime = 10 * time.Second
	// recentSnapshot is the age up to which an existing snapshot will do. Otherwise a removal that
	// fails again and again would replace all older snapshots.
	recentSnapshot = time.Hour
)

// hasSaved reports whether this run has recently tried to save a snapshot of one of the clusters.
func (w *Host) hasSaved(clusters []joiner.Cluster) bool {
	return time.Since(w.saved) < recentSnapshot && slices.ContainsFunc(clusters, func(c joiner.Cluster) bool { return c.ID == w.savedOf })
}

// snapshotFirst saves a snapshot before a removal. If that fails, the removal goes on, also
// while a disk or a network file system hangs, which no context ends.
func (w *Host) snapshotFirst(ctx context.Context, cluster joiner.ID) {
	w.saved, w.savedOf = time.Now(), cluster
	limit := firstTime
	if end, limited := ctx.Deadline(); limited {
		limit = min(limit, time.Until(end)/2) // the removal needs time, too
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it takes longer than %s", limit.Round(time.Second)))
	defer cancel()
	s, _ := joiner.StatusOf(w.Settings.Policy, w.Last)
	w.warnOfV2(ctx, s.Cluster, w.Last.Disk)
	ended := make(chan error, 1)
	go func() { ended <- w.saveNow(ctx, s, cluster) }()
	var err error
	select {
	case err = <-ended:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		w.Reporter.Log.Warnf("no snapshot before the removal, which goes on: %v", err)
	}
}

// saveNow saves a snapshot of the cluster that was seen last, unless there is a recent one.
func (w *Host) saveNow(ctx context.Context, s joiner.Status, cluster joiner.ID) error {
	to := w.Settings.Snapshots
	if n, found := snapshot.Latest(to.Dir, cluster); found && time.Since(n.At).Abs() < recentSnapshot {
		w.Reporter.Log.Infof("no new snapshot: %s is less than an hour old", filepath.Join(to.Dir, n.String()))
		return nil
	}
	if s.Cluster.ID != cluster {
		return errors.New("no quorum of the cluster answers")
	}
	saved, err := to.Save(ctx, w.API, s, w.Reporter.Log)
	if err == nil {
		w.Reporter.Log.Infof("saved %s (%s)", saved.File, format.Bytes(saved.Size))
	}
	return err
}

// SaveSnapshot saves a snapshot of this host's cluster, and deletes old ones. It waits for
// no quorum.
func (w *Host) SaveSnapshot(ctx context.Context, to backup.Store) (none backup.Snapshot, err error) {
	s, o, err := AwaitStatus(ctx, w.Settings.Policy, w.Observe)
	if err != nil {
		return none, exit.Refused(err)
	}
	if denial, denied := joiner.NotRoot(w.Settings.Policy, o, "save a snapshot"); denied {
		return none, DeniedExit(denial)
	}
	if err := StatusExit(w.Settings.Policy, o, s, func(joiner.Status) error { return nil }); err != nil {
		return none, err
	}
	w.warnOfV2(ctx, s.Cluster, o.Disk)
	return to.Save(ctx, w.API, s, w.Reporter.Log)
}
