package backup

import (
	"fmt"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

// Saver is a directory of snapshots, with the limits for saving another one.
type Saver struct {
	Dir        string
	Keep       int                 // how many snapshots of the timeline and of this kind are kept
	Recipients snapfile.Recipients // without any, the snapshot is plain
	Meter      *progress.Meter     // shows the progress of Save
	DataDir    string              // of this host's etcd, which may share the disk
	LogToJoin  int64               // the size of the log that this host's new member will get, if it is about to join
	// Keys gives access to the keys in etcd. If it is set, Save starts a timeline where one is needed.
	Keys etcdapi.Store

	kind      snapcatalog.Kind
	isRegular bool // see snapcatalog.Retention

	staysEncrypted bool  // refuse to save an unencrypted snapshot if the latest one in Dir is encrypted
	maxSize        int64 // in bytes; 0 means no limit
	mayShareDisk   bool  // with a member, even if DataDir is unknown
}

const (
	// maxBeforeRemoval is the size of the largest database, in bytes, for which the removal of a
	// member waits until a snapshot is saved.
	maxBeforeRemoval = 1_000_000_000
	// keepPerEvent is how many snapshots are kept from before removals, from before upgrades, and from power-offs.
	keepPerEvent = 3
)

func (c Config) saverOf(kind snapcatalog.Kind, keep int) Saver {
	return Saver{Dir: c.Directory(), Keep: keep, Recipients: c.Recipients, kind: kind}
}

// Saver returns the Saver for the daily snapshots.
func (c Config) Saver() Saver {
	s := c.saverOf(snapcatalog.Daily, c.Keep)
	s.isRegular = true
	return s
}

// Manual returns the Saver for a snapshot that an operator or a script has asked for. In a directory that the timer
// does not write to, those are the regular ones.
func (c Config) Manual(besideDaily bool) Saver {
	s := c.saverOf(snapcatalog.Manual, c.Keep)
	s.isRegular = !besideDaily
	return s
}

// AtPowerOff returns the Saver for the snapshots of a host that powers off.
func (c Config) AtPowerOff() Saver {
	return c.saverOf(snapcatalog.AtPowerOff, min(c.Keep, keepPerEvent))
}

// BeforeRemoval returns the Saver for the snapshot before this host removes a member. It is zero if no directory is
// configured and the snapshot timer is not enabled.
func (c Config) BeforeRemoval() Saver {
	if c.Dir == "" && c.TimerEnabled.IsZero() {
		return Saver{}
	}
	s := c.saverOf(snapcatalog.BeforeRemoval, min(c.Keep, keepPerEvent))
	s.staysEncrypted = true
	s.maxSize = maxBeforeRemoval
	s.mayShareDisk = true
	return s
}

// BeforeUpgrade returns the Saver for the snapshot before an upgrade.
func (c Config) BeforeUpgrade() Saver {
	s := c.saverOf(snapcatalog.BeforeUpgrade, keepPerEvent)
	s.staysEncrypted = true
	return s
}

// BeforeCompaction returns the Saver for the snapshot before a compaction. It keeps more than the others, because each
// of them may be the only one with its revisions.
func (c Config) BeforeCompaction() Saver {
	s := c.saverOf(snapcatalog.BeforeCompaction, DefaultKeep)
	s.staysEncrypted = true
	s.mayShareDisk = true
	return s
}

// recipients returns the keys to encrypt for. A command that removes a member may run without the
// settings of the timer, so it refuses to save a plain snapshot if the last one is encrypted.
func (s Saver) recipients(cluster joiner.ID) ([]age.Recipient, error) {
	if s.staysEncrypted && len(s.Recipients) == 0 {
		if last, _ := snapdir.Latest(s.Dir, cluster); last.Encrypted {
			return nil, fmt.Errorf("the snapshots in %s are encrypted, and %s is not set", s.Dir, environ.OfFlag("snapshot-recipient"))
		}
	}
	return s.Recipients.Read()
}

// roomForEtcd returns the disk space that must remain free after a snapshot of this size, in bytes. A host without usable
// data is about to join, and may have given up its old data already, so its new member comes first.
func (s Saver) roomForEtcd(size int64, status joiner.Status) int64 {
	sharesDisk := s.mayShareDisk
	if s.DataDir != "" {
		sharesDisk = datadir.IsSameDisk(s.Dir, s.DataDir)
	}

	switch ofRunning := room.OfRunningMember(size).Total(); {
	case !sharesDisk:
		return room.WALFile // the disk may have etcd's log
	case status.Data == joiner.OwnNone && s.DataDir != "", status.Data == joiner.OwnDamaged:
		return max(ofRunning, room.OfNewMember(size, s.LogToJoin).Total())
	default:
		return ofRunning
	}
}
