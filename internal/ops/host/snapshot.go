package host

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

const (
	// snapshotTimeout bounds a snapshot before a removal. It must stay below 15 s: after a longer gap between probes,
	// a dead member has to be watched again for the whole of --dead-after (see joiner.Ledger).
	snapshotTimeout = 10 * time.Second
	// recentSnapshot is the age up to which an existing snapshot is good enough. Without this rule, a removal that
	// keeps failing would replace all older snapshots.
	recentSnapshot = time.Hour
)

// snapshotAttempt is the last attempt of this run to save a snapshot before a removal.
type snapshotAttempt struct {
	at      time.Time
	cluster joiner.ID
}

func (a snapshotAttempt) isRecentFor(clusters []joiner.Cluster) bool {
	return time.Since(a.at) < recentSnapshot && slices.ContainsFunc(clusters, func(c joiner.Cluster) bool { return c.ID == a.cluster })
}

// snapshotBeforeRemoval tries to save a snapshot, and only warns if that fails, so that the removal
// proceeds. It saves in a goroutine, because a context cannot interrupt a write to a disk or a
// network file system that hangs.
func (h *Host) snapshotBeforeRemoval(ctx context.Context, cluster joiner.ID) {
	h.lastSnapshot = snapshotAttempt{time.Now(), cluster}
	limit := snapshotTimeout
	if end, limited := ctx.Deadline(); limited {
		limit = min(limit, time.Until(end)/2) // the removal needs time, too
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it takes longer than %s", limit.Round(time.Second)))
	defer cancel()
	s, _ := joiner.StatusOf(h.Settings.Policy, h.Last)
	h.WarnOfV2(ctx, s.Cluster, h.Last.Disk)
	done := make(chan error, 1)
	go func() { done <- saveUnlessRecent(ctx, h.API, h.Reporter.Log, h.Settings.Snapshots, s, cluster) }()
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		h.Reporter.Log.Warnf("removing the member without a snapshot, because none could be saved: %v", err)
	}
}

// saveUnlessRecent saves a snapshot of the cluster in s, unless a recent one exists.
func saveUnlessRecent(ctx context.Context, api Members, log *logrus.Logger, to backup.Store, s joiner.Status, cluster joiner.ID) error {
	if n, found := snapshot.Latest(to.Dir, cluster); found && time.Since(n.At).Abs() < recentSnapshot {
		log.Infof("no new snapshot: %s is less than an hour old", filepath.Join(to.Dir, n.String()))
		return nil
	}
	if s.Cluster.ID != cluster {
		return errors.New("no quorum of the cluster answers")
	}
	saved, err := to.Save(ctx, api, s, log)
	if err == nil {
		log.Infof("saved %s (%s)", saved.File, format.Bytes(saved.Size))
	}
	return err
}
