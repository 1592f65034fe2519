package backup

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/diskspace"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

// Saver is a directory of snapshots, with the limits for saving another one.
type Saver struct {
	Dir        string
	Keep       int                 // how many snapshots of the timeline are kept
	Recipients snapfile.Recipients // without any, the snapshot is plain
	Meter      *progress.Meter     // shows the progress of Save
	DataDir    string              // of this host's etcd, which may share the disk
	// Keys are those of the cluster. If they are set, Save starts a timeline where one is needed.
	Keys etcdapi.Store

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

// BeforeRemoval returns the Saver in which this host saves a snapshot before it removes a member.
// It is configured by the same variables as the command snapshot save. Dir is empty if no directory is configured and the
// snapshot timer is not enabled.
func BeforeRemoval(env environ.Vars, root string) Saver {
	s := Saver{Dir: env.Get(environ.OfFlag("snapshot-dir")), Keep: DefaultKeep, maxSize: maxBeforeRemoval, freeSpaceFactor: joinSize, staysEncrypted: true}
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

// BeforeUpgrade returns the Saver for the snapshot before an upgrade. It is configured by the same variables as the
// command snapshot save. The Saver deletes nothing, so that repeated attempts do not evict the snapshot from before the
// first attempt.
func BeforeUpgrade(env environ.Vars) Saver {
	s := BeforeRemoval(env, "")
	s.Dir, s.Keep, s.maxSize, s.freeSpaceFactor = cmp.Or(s.Dir, DefaultDir), math.MaxInt32, 0, 0
	return s
}

// recipients returns the keys to encrypt for. A command that removes a member may run without the
// settings of the timer, so it refuses to save a plain snapshot if the last one is encrypted.
func (s Saver) recipients(cluster joiner.ID) ([]age.Recipient, error) {
	if s.staysEncrypted && len(s.Recipients) == 0 {
		if last, _ := snapshot.Latest(s.Dir, cluster); last.Encrypted {
			return nil, fmt.Errorf("the snapshots in %s are encrypted, and %s is not set", s.Dir, environ.OfFlag("snapshot-recipient"))
		}
	}
	return s.Recipients.Read()
}

// roomForEtcd returns the disk space that must remain free after a snapshot of this size, in bytes. etcd crashes if its
// disk is full, and it needs space to grow and to copy its database during a defragmentation.
func (s Saver) roomForEtcd(size int64) int64 {
	if diskspace.IsShared(s.Dir, s.DataDir) {
		return max(s.freeSpaceFactor, joinSize) * size
	}
	return s.freeSpaceFactor * size
}
