package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/progress"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

// saving says where to save a snapshot.
type saving struct {
	dir    string
	keep   int
	most   int64 // bytes; 0 = any size
	beside int64 // how many times the size of the snapshot stays free
	meter  *progress.Meter
}

const (
	snapshotDir   = "/var/backups/etcd"
	keptSnapshots = 7
)

// saveSnapshot saves a snapshot of this host's cluster, and deletes old ones. It waits for
// no quorum.
func (w *host) saveSnapshot(ctx context.Context, to saving) (none shownSnapshot, err error) {
	s, o, err := watchStatus(ctx, w.s.policy, w.Observe)
	if err != nil {
		return none, exit.Refused(err)
	}
	if denial, denied := joiner.NotRoot(w.s.policy, o, "save a snapshot"); denied {
		return none, deniedEnd(denial)
	}
	if err := statusEnd(w.s.policy, o, s, func(joiner.Status) error { return nil }); err != nil {
		return none, err
	}
	w.warnOfV2(ctx, s.Cluster, o.Disk)
	return to.save(ctx, w.api, s, w.reporter.log)
}

// snapshotSender asks members for a snapshot. An etcdapi.API does.
type snapshotSender interface {
	Snapshot(ctx context.Context, cluster joiner.ID, from []joiner.ID) (*etcdapi.Stream, error)
}

// save saves a snapshot of a cluster, and deletes old ones.
func (to saving) save(ctx context.Context, api snapshotSender, s joiner.Status, log *logrus.Logger) (none shownSnapshot, err error) {
	if s.Cluster.API == "v2" {
		return none, exit.Refused(errors.New("an etcd 2.3 sends no snapshots: use etcdctl backup"))
	}
	dir, err := snapshot.Open(to.dir)
	if err != nil {
		return none, unsaved(err)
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
func (to saving) saveFrom(ctx context.Context, api snapshotSender, dir *snapshot.Dir, cluster joiner.ID, from []joiner.ID) (saved shownSnapshot, by joiner.ID, err error) {
	stream, err := api.Snapshot(ctx, cluster, from)
	if err != nil {
		return saved, 0, exit.NotNow(err)
	}
	defer stream.Close()
	if to.most > 0 && stream.Size > to.most {
		return saved, stream.Member, fmt.Errorf("the database has %s, and a change of the members waits only for %s", format.Bytes(stream.Size), format.Bytes(to.most))
	}
	f, err := dir.Create(stream.Size, to.beside*stream.Size)
	if err != nil {
		return saved, 0, unsaved(err)
	}
	defer f.Drop()
	if err = receive(stream, f, to.meter); err != nil {
		if exit.Temporary(err) {
			return saved, 0, unsaved(err)
		}
		return saved, 0, exit.NotNow(err)
	}
	found, err := checkSnapshot(f.File, to.meter)
	if err != nil {
		return saved, stream.Member, exit.NotNow(fmt.Errorf("%w: member %s at %s: %w", errDamaged, stream.Member, stream.From, err))
	}
	saved, err = keepSnapshot(dir, f, cluster, found, to.keep)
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

func checkSnapshot(f *os.File, meter *progress.Meter) (datadir.Snapshot, error) {
	info, err := f.Stat()
	if err != nil {
		return datadir.Snapshot{}, err
	}
	defer meter.Start(progress.Task{What: "checking the snapshot", Size: info.Size()})()
	return datadir.ReadSnapshot(f)
}

// keepSnapshot gives a checked snapshot its name. Only then are older ones deleted.
func keepSnapshot(dir *snapshot.Dir, f *snapshot.File, cluster joiner.ID, found datadir.Snapshot, keep int) (saved shownSnapshot, err error) {
	name := snapshot.Name{At: time.Now().UTC().Truncate(time.Second), Cluster: cluster, Revision: found.Revision}
	path, err := f.Keep(name)
	if err != nil {
		return saved, unsaved(err)
	}
	saved = describeSnapshot(path, found)
	if saved.Deleted, err = dir.Prune(name, keep); err != nil {
		return saved, exit.WriteFailed(fmt.Errorf("%s is saved, but older snapshots are not deleted: %w", path, err))
	}
	return saved, nil
}
