// Package backup saves snapshots of a cluster, checks them, and has etcdutl restore them.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/progress"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

// Store says where to save a snapshot.
type Store struct {
	Dir     string
	Keep    int
	maxSize int64 // bytes; 0 = any size
	spare   int64 // how many times the size of the snapshot stays free
	Meter   *progress.Meter
}

const (
	DefaultDir  = "/var/backups/etcd"
	DefaultKeep = 7
)

const (
	// maxBeforeRemoval limits a snapshot before a removal, in bytes.
	maxBeforeRemoval = 1_000_000_000
	// joinSize is the room that a joining etcd needs, in sizes of the database: it may use the same
	// disk, and receives the database in a file beside its own.
	joinSize = 2
)

// snapshotTimer is the link that systemctl enable makes.
const snapshotTimer = "/etc/systemd/system/timers.target.wants/elastic-etcd-snapshot.timer"

// BeforeRemoval returns where this host saves a snapshot before a removal. The directory is "" if none
// is configured and the timer is off. The variables are those of the flags of snapshot save.
func BeforeRemoval(env environ.Vars, root string) Store {
	to := Store{Dir: env.Get(environ.OfFlag("snapshot-dir")), Keep: DefaultKeep, maxSize: maxBeforeRemoval, spare: joinSize}
	if keep, err := strconv.Atoi(env.Get(environ.OfFlag("snapshot-keep"))); err == nil && keep > 0 {
		to.Keep = keep
	}
	if _, err := os.Lstat(filepath.Join("/", root, snapshotTimer)); to.Dir == "" && err == nil {
		to.Dir = DefaultDir
	}
	return to
}

// snapshotSender asks members for a snapshot. An etcdapi.API does.
type snapshotSender interface {
	Snapshot(ctx context.Context, cluster joiner.ID, from []joiner.ID) (*etcdapi.Stream, error)
}

// Save saves a snapshot of a cluster, and deletes old ones.
func (to Store) Save(ctx context.Context, api snapshotSender, s joiner.Status, log *logrus.Logger) (none Snapshot, err error) {
	if s.Cluster.API == "v2" {
		return none, exit.Refused(errors.New("an etcd 2.3 sends no snapshots: use etcdctl backup"))
	}
	dir, err := snapshot.Open(to.Dir)
	if err != nil {
		return none, notSaved(err)
	}
	defer dir.Close()
	for from := s.SnapshotSources(); ; {
		saved, by, err := to.saveFrom(ctx, api, dir, s.Cluster.ID, from)
		if from = slices.DeleteFunc(from, func(m joiner.ID) bool { return m == by }); !errors.Is(err, errDamaged) || len(from) == 0 {
			return saved, err
		}
		log.Warnf("%v: trying another member", err)
	}
}

// errDamaged is the error for a snapshot that is not whole. Its member may have a bad
// disk.
var errDamaged = errors.New("the snapshot is not saved, as it is damaged")

// saveFrom saves the snapshot of the first member that sends one, and returns that member.
func (to Store) saveFrom(ctx context.Context, api snapshotSender, dir *snapshot.Dir, cluster joiner.ID, from []joiner.ID) (saved Snapshot, by joiner.ID, err error) {
	stream, err := api.Snapshot(ctx, cluster, from)
	if err != nil {
		return saved, 0, exit.NotNow(err)
	}
	defer stream.Close()
	if to.maxSize > 0 && stream.Size > to.maxSize {
		return saved, stream.Member, fmt.Errorf("the database has %s, and a change of the members waits only for %s", format.Bytes(stream.Size), format.Bytes(to.maxSize))
	}
	f, err := dir.Create(stream.Size, to.spare*stream.Size)
	if err != nil {
		return saved, 0, notSaved(err)
	}
	defer f.Drop()
	if err = receive(stream, f, to.Meter); err != nil {
		if exit.Temporary(err) {
			return saved, 0, notSaved(err)
		}
		return saved, 0, exit.NotNow(err)
	}
	found, err := checkSnapshot(f.File, to.Meter)
	if err != nil {
		return saved, stream.Member, exit.NotNow(fmt.Errorf("%w: member %s at %s: %w", errDamaged, stream.Member, stream.From, err))
	}
	saved, err = keepSnapshot(dir, f, cluster, found, to.Keep)
	return saved, stream.Member, err
}

func receive(stream *etcdapi.Stream, f *snapshot.File, meter *progress.Meter) error {
	var received atomic.Int64
	defer meter.Start(progress.Task{What: "saving the snapshot", Size: stream.Size, Done: received.Load})()
	_, err := stream.WriteTo(counting{f, &received})
	return err
}

// counting adds up the bytes that are written.
type counting struct {
	io.Writer
	total *atomic.Int64
}

func (c counting) Write(b []byte) (int, error) {
	n, err := c.Writer.Write(b)
	c.total.Add(int64(n))
	return n, err
}

// keepSnapshot gives a checked snapshot its name. Only then are older ones deleted.
func keepSnapshot(dir *snapshot.Dir, f *snapshot.File, cluster joiner.ID, found datadir.Snapshot, keep int) (saved Snapshot, err error) {
	name := snapshot.Name{At: time.Now().UTC().Truncate(time.Second), Cluster: cluster, Revision: found.Revision}
	path, err := f.Keep(name)
	if err != nil {
		return saved, notSaved(err)
	}
	saved = describeSnapshot(path, found)
	if saved.Deleted, err = dir.Prune(name, keep); err != nil {
		return saved, exit.WriteFailed(fmt.Errorf("%s is saved, but older snapshots are not deleted: %w", path, err))
	}
	return saved, nil
}
