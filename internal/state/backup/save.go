// Package backup saves snapshots of a cluster in a directory, uploads them to a bucket, and finds them again.
//
// Package snapfile has the format of a single snapshot, and package snapshot names and writes the files in a directory.
package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"filippo.io/age"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

// Store is a directory of snapshots, with the limits for saving another one.
type Store struct {
	Dir        string
	Keep       int                 // how many snapshots of the cluster are kept
	Recipients snapfile.Recipients // without any, the snapshot is plain
	Meter      *progress.Meter     // shows the progress of Save
	DataDir    string              // of this host's etcd, which may share the disk

	staysEncrypted  bool  // refuse to save an unencrypted snapshot if the latest one in Dir is encrypted
	maxSize         int64 // in bytes; 0 means no limit
	freeSpaceFactor int64 // disk space that must stay free, as a multiple of the snapshot's size

	// TimerEnabled is when the snapshot timer was enabled, or zero. Only BeforeRemoval sets it.
	TimerEnabled time.Time
}

// The defaults of snapshot save.
const (
	DefaultDir  = "/var/backups/etcd"
	DefaultKeep = 7
)

const (
	// maxBeforeRemoval is the size of the largest database, in bytes, for which the removal of a
	// member waits until a snapshot is saved.
	maxBeforeRemoval = 1_000_000_000
	// joinSize is the disk space that a joining etcd needs, as a multiple of the database's size. That etcd may use the
	// same disk as the snapshots, and it stores the database that it receives from the leader next to its own.
	joinSize = 2
)

// snapshotTimer is the link that systemctl enable makes.
const snapshotTimer = "/etc/systemd/system/timers.target.wants/elastic-etcd-snapshot.timer"

// BeforeRemoval returns the Store in which this host saves a snapshot before it removes a member.
// It is configured by the same variables as the command snapshot save. Dir is empty if no directory is configured and the
// snapshot timer is not enabled.
func BeforeRemoval(env environ.Vars, root string) Store {
	s := Store{Dir: env.Get(environ.OfFlag("snapshot-dir")), Keep: DefaultKeep, maxSize: maxBeforeRemoval, freeSpaceFactor: joinSize, staysEncrypted: true}
	if to := env.Get(environ.OfFlag("snapshot-recipient")); to != "" {
		s.Recipients = snapfile.Recipients{to} // Save reads them: a mistake must not keep etcd down
	}
	if keep, err := strconv.Atoi(env.Get(environ.OfFlag("snapshot-keep"))); err == nil && keep > 0 {
		s.Keep = keep
	}
	if link, err := os.Lstat(filepath.Join("/", root, snapshotTimer)); err == nil {
		s.Dir, s.TimerEnabled = cmp.Or(s.Dir, DefaultDir), link.ModTime()
	}
	return s
}

// snapshotSender is the part of etcdapi.API that Save needs.
type snapshotSender interface {
	Snapshot(ctx context.Context, cluster joiner.ID, from []joiner.ID) (*etcdapi.Stream, error)
}

// Save saves a snapshot of a cluster, and deletes old ones. If a member sends a damaged snapshot,
// it tries the next member.
func (s Store) Save(ctx context.Context, api snapshotSender, status joiner.Status, log *logrus.Logger) (none snapfile.Snapshot, err error) {
	if status.Cluster.API == "v2" {
		return none, exit.Refused(errors.New("etcd 2.3 cannot send snapshots: use etcdctl backup"))
	}
	to, err := s.recipients(status.Cluster.ID)
	if err != nil {
		return none, err
	}
	dir, err := snapshot.Open(s.Dir)
	if err != nil {
		return none, errNotSaved(err)
	}
	defer dir.Close()
	for from := status.SnapshotSources(); ; {
		saved, by, err := s.saveFrom(ctx, api, dir, to, status.Cluster.ID, from)
		from = slices.DeleteFunc(from, func(m joiner.ID) bool { return m == by })
		if !errors.Is(err, errDamaged) || len(from) == 0 {
			return saved, err
		}
		log.Warnf("%v: trying another member", err)
	}
}

// recipients returns the keys to encrypt for. A command that removes a member may run without the
// settings of the timer, so it refuses to save a plain snapshot if the last one is encrypted.
func (s Store) recipients(cluster joiner.ID) ([]age.Recipient, error) {
	if s.staysEncrypted && len(s.Recipients) == 0 {
		if last, _ := snapshot.Latest(s.Dir, cluster); last.Encrypted {
			return nil, fmt.Errorf("the snapshots in %s are encrypted, and %s is not set", s.Dir, environ.OfFlag("snapshot-recipient"))
		}
	}
	return s.Recipients.Read()
}

// errDamaged means that a snapshot failed its check. The member that sent it may have a bad disk.
var errDamaged = errors.New("the snapshot was not saved, because it is damaged")

// saveFrom saves the snapshot of the first member that sends one, and returns that member.
func (s Store) saveFrom(
	ctx context.Context, api snapshotSender, dir *snapshot.Dir, to []age.Recipient, cluster joiner.ID, from []joiner.ID,
) (saved snapfile.Snapshot, by joiner.ID, err error) {
	stream, err := api.Snapshot(ctx, cluster, from)
	if err != nil {
		return saved, 0, exit.NotNow(err)
	}
	defer stream.Close()
	if s.maxSize > 0 && stream.Size > s.maxSize {
		return saved, stream.Member, fmt.Errorf("the size of the database is %s, "+
			"which is above the limit of %s for a snapshot before a removal", format.Bytes(stream.Size), format.Bytes(s.maxSize))
	}
	f, err := dir.Create(stream.Size, s.roomForEtcd(stream.Size))
	if err != nil {
		return saved, 0, errNotSaved(err)
	}
	defer f.Drop()
	key, err := snapfile.Write(stream, stream.Size, timeoutWriter{f, writeTimeout, stream.Close}, to, s.Meter)
	if err != nil {
		if exit.Temporary(err) {
			return saved, 0, errNotSaved(err)
		}
		return saved, 0, exit.NotNow(err)
	}
	found, err := snapfile.CheckWritten(f.File, key, s.Meter)
	if err != nil {
		return saved, stream.Member, exit.NotNow(fmt.Errorf("%w: member %s at %s: %w", errDamaged, stream.Member, stream.From, err))
	}
	saved, err = keepSnapshot(dir, f, snapshot.Name{Cluster: cluster, Revision: found.Revision, Encrypted: key != nil}, found.Snapshot, s.Keep)
	return saved, stream.Member, err
}

// roomForEtcd returns the disk space that must remain free after a snapshot of this size, in bytes. etcd crashes if its
// disk is full, and it needs space to grow and to copy its database during a defragmentation.
func (s Store) roomForEtcd(size int64) int64 {
	if sameDisk(s.Dir, s.DataDir) {
		return max(s.freeSpaceFactor, joinSize) * size
	}
	return s.freeSpaceFactor * size
}

func sameDisk(a, b string) bool {
	var one, other syscall.Stat_t
	return syscall.Stat(a, &one) == nil && syscall.Stat(b, &other) == nil && one.Dev == other.Dev
}

// writeTimeout is how long one write to the file may take.
const writeTimeout = 2 * time.Minute

// timeoutWriter calls giveUp if a write takes longer than limit. While a member sends a snapshot, it cannot reuse
// pages of its database, and a defragmentation would block all its clients. A local disk that hangs must therefore not
// keep the request open.
type timeoutWriter struct {
	io.Writer
	limit  time.Duration
	giveUp func()
}

func (w timeoutWriter) Write(b []byte) (int, error) {
	late := time.AfterFunc(w.limit, w.giveUp)
	n, err := w.Writer.Write(b)
	if inTime := late.Stop(); err == nil && !inTime {
		err = fmt.Errorf("a write of the snapshot took longer than %s", w.limit)
	}
	return n, err
}

// keepSnapshot gives a checked snapshot its final name, with the current time, and only then deletes older ones.
func keepSnapshot(dir *snapshot.Dir, f *snapshot.File, name snapshot.Name, found datadir.Snapshot, keep int) (saved snapfile.Snapshot, err error) {
	name.At = time.Now().UTC().Truncate(time.Second)
	path, err := f.Keep(name)
	if err != nil {
		return saved, errNotSaved(err)
	}
	saved = snapfile.Describe(path, name.String(), found, name.Encrypted)
	if saved.Deleted, err = dir.Prune(name, keep); err != nil {
		return saved, exit.WriteFailed(fmt.Errorf("%s was saved, but older snapshots could not be deleted: %w", path, err))
	}
	return saved, nil
}

// BeforeUpgrade returns the Store for the snapshot before an upgrade. It is configured by the same variables as the
// command snapshot save. The Store deletes nothing, so that repeated attempts do not evict the snapshot from before the
// first attempt.
func BeforeUpgrade(env environ.Vars) Store {
	s := BeforeRemoval(env, "")
	s.Dir, s.Keep, s.maxSize, s.freeSpaceFactor = cmp.Or(s.Dir, DefaultDir), math.MaxInt32, 0, 0
	return s
}

// errNotSaved adds an exit code to an error that kept a snapshot from being saved.
func errNotSaved(err error) *exit.Error {
	if errors.Is(err, snapshot.ErrBusy) {
		return exit.NotNow(err)
	}
	return exit.WriteFailed(fmt.Errorf("the snapshot was not saved: %w", err))
}
