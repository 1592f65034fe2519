package datadir

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/joiner"
)

// dbLocked reports whether an etcd 3 has the database open. etcd opens the database
// before the WAL.
func (m *memberDirs) dbLocked() bool {
	f, _, err := m.openSnap("db")
	if err != nil {
		return false
	}
	defer f.Close()
	return dbLocked(f)
}

// InUse reports whether an etcd 3 has the database in a data directory open. It reads no data, so it is cheap enough to poll.
func InUse(dataDir, walDir string) bool {
	p, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return false
	}
	defer p.close()

	return p.dbLocked()
}

// runningMembership reads the members from a database that an etcd is writing to. bbolt does not reuse the
// pages of a transaction until the second transaction after it. So the result is consistent if etcd has
// committed at most one transaction during the read, and otherwise the read is repeated.
func (m *memberDirs) runningMembership(e *inspectionCache, urlsOf joiner.ID) membership {
	f, info, err := m.openSnap("db")
	if err != nil {
		return membership{}
	}
	defer f.Close()

	for range 3 {
		db := backend{exists: true, size: info.Size()}
		before, err := bolt.Open(f, db.size)
		if err == nil {
			err = cmp.Or(db.readMeta(before), db.readMembers(before))
		}
		after, again := bolt.Open(f, db.size)
		if err == nil && again == nil && after.Tx() <= before.Tx()+1 {
			return e.membershipWhileRunning(&inspection{dirs: m, db: db}, urlsOf)
		}
		if info, err = f.Stat(); err != nil {
			return membership{}
		}
	}

	return membership{}
}

// fingerprint returns a value that changes whenever one of the files that inspect reads changes.
func (m *memberDirs) fingerprint(segments []string) string {
	others, _ := names(m.snap, ".snap", "db") // also *.snap.db
	return m.fingerprintOf(segments, others)
}

// fingerprintOf returns the fingerprint of the given files in the WAL directory and in member/snap.
func (m *memberDirs) fingerprintOf(segments, others []string) string {
	sum := sha256.New()
	add := func(root *os.Root, name string) {
		info, err := os.Stat(filepath.Join(root.Name(), name)) // of the target, for a link
		if err != nil {
			return
		}
		inode := uint64(0)
		if s, ok := info.Sys().(*syscall.Stat_t); ok {
			inode = s.Ino
		}
		fmt.Fprintf(sum, "%q %d %d %d\n", name, info.Size(), info.ModTime().UnixNano(), inode)
	}

	for _, name := range segments {
		add(m.wal, name)
	}

	for _, name := range others {
		add(m.snap, name)
	}

	return string(sum.Sum(nil))
}

// inspectionCache holds results of earlier inspections, so that a Reader need not read most of the data
// again after the files have changed.
type inspectionCache struct {
	// completeSegments is the number of WAL segments, not counting the last one. fingerprint is their
	// fingerprint if the data was intact, and "" otherwise.
	completeSegments int
	fingerprint      string

	// members caches the members of a running etcd. It is valid as long as the member list in the database,
	// formatted as a string, equals dbMemberList.
	dbMemberList string
	members      membership
}

// inspect inspects the data. If the data was intact at the last inspection and a WAL segment has been added
// since, it first tries a shortcut that skips the unchanged segments and the check of the database pages. The
// shortcut succeeds if the remaining segments record the snapshot that etcd loads, as they do after a
// recovery.
func (c *inspectionCache) inspect(p *memberDirs, segments []string) (found inspectionResult, err error) {
	if n := c.completeSegments; c.fingerprint != "" && n+1 < len(segments) && p.fingerprintOf(segments[:n], nil) == c.fingerprint {
		known := *p
		known.pagesChecked = true
		found, err = known.inspect(segments[n:])
	}

	complete := len(segments) - 1
	files := p.fingerprintOf(segments[:complete], nil)
	if found.intact == nil {
		found, err = p.inspect(segments)
	}

	c.completeSegments = complete
	c.fingerprint = files
	if found.intact == nil {
		c.fingerprint = ""
	}

	return found, err
}

// membershipWhileRunning is inspection.membershipWhileRunning with a cache.
func (c *inspectionCache) membershipWhileRunning(i *inspection, urlsOf joiner.ID) membership {
	listed := fmt.Sprint(i.db.version, i.db.members, i.db.removed, urlsOf)
	if listed == c.dbMemberList {
		return c.members
	}
	members, final := i.membershipWhileRunning(urlsOf)
	if final {
		c.dbMemberList = listed
		c.members = members
	}
	return members
}

// incomingSnapshotBytes returns how many bytes of a raft snapshot a running etcd has received, or 0 if it is not
// receiving one. etcd writes the incoming database to snap/tmpNUMBER. Interrupted transfers may have left
// older files with such names.
func (m *memberDirs) incomingSnapshotBytes() int64 {
	list, _ := names(m.snap) // only a message depends on this
	var newest fs.FileInfo
	for _, name := range list {
		if !strings.HasPrefix(name, "tmp") {
			continue
		}
		info, err := m.snap.Lstat(name)
		if err != nil {
			continue
		}
		if newest == nil || info.ModTime().After(newest.ModTime()) {
			newest = info
		}
	}

	if newest == nil {
		return 0
	}

	return newest.Size()
}
