package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/internal/environ"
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

const (
	// firstSize limits a snapshot before a removal, in bytes.
	firstSize = 1_000_000_000
	// joinSize is the room that a joining etcd needs, in sizes of the database: it may use the same
	// disk, and receives the database in a file beside its own.
	joinSize = 2
)

// snapshotTimer is the link that systemctl enable makes.
const snapshotTimer = "/etc/systemd/system/timers.target.wants/elastic-etcd-snapshot.timer"

// snapshots returns where this host saves a snapshot before a removal. The directory is "" if none
// is configured and the timer is off. The variables are those of the flags of snapshot save.
func snapshots(env environ.Vars, root string) saving {
	to := saving{dir: env.Get(environ.OfFlag("snapshot-dir")), keep: keptSnapshots, most: firstSize, beside: joinSize}
	if keep, err := strconv.Atoi(env.Get(environ.OfFlag("snapshot-keep"))); err == nil && keep > 0 {
		to.keep = keep
	}
	if _, err := os.Lstat(filepath.Join("/", root, snapshotTimer)); to.dir == "" && err == nil {
		to.dir = snapshotDir
	}
	return to
}

// hasSaved reports whether this run has recently tried to save a snapshot of one of the clusters.
func (w *host) hasSaved(clusters []joiner.Cluster) bool {
	return time.Since(w.saved) < recentSnapshot && slices.ContainsFunc(clusters, func(c joiner.Cluster) bool { return c.ID == w.savedOf })
}

// snapshotFirst saves a snapshot before a removal. If that fails, the removal goes on, also
// while a disk or a network file system hangs, which no context ends.
func (w *host) snapshotFirst(ctx context.Context, cluster joiner.ID) {
	w.saved, w.savedOf = time.Now(), cluster
	limit := firstTime
	if end, limited := ctx.Deadline(); limited {
		limit = min(limit, time.Until(end)/2) // the removal needs time, too
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it takes longer than %s", limit.Round(time.Second)))
	defer cancel()
	s, _ := joiner.StatusOf(w.s.policy, w.last)
	w.warnOfV2(ctx, s.Cluster, w.last.Disk)
	ended := make(chan error, 1)
	go func() { ended <- w.saveNow(ctx, s, cluster) }()
	var err error
	select {
	case err = <-ended:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		w.reporter.log.Warnf("no snapshot before the removal, which goes on: %v", err)
	}
}

// saveNow saves a snapshot of the cluster that was seen last, unless there is a recent one.
func (w *host) saveNow(ctx context.Context, s joiner.Status, cluster joiner.ID) error {
	to := w.s.snapshots
	if n, found := snapshot.Latest(to.dir, cluster); found && time.Since(n.At).Abs() < recentSnapshot {
		w.reporter.log.Infof("no new snapshot: %s is less than an hour old", filepath.Join(to.dir, n.String()))
		return nil
	}
	if s.Cluster.ID != cluster {
		return errors.New("no quorum of the cluster answers")
	}
	saved, err := to.save(ctx, w.api, s, w.reporter.log)
	if err == nil {
		w.reporter.log.Infof("saved %s (%s)", saved.File, format.Bytes(saved.Size))
	}
	return err
}
