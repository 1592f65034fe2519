package datadir

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/sttts/elastic-etcd/datadir/bolt"
)

// dbLocked reports whether an etcd 3 has the database open. etcd opens the database
// before the WAL.
func (p *memberDirs) dbLocked() bool {
	f, _, err := p.openSnap("db")
	if err != nil {
		return false
	}
	defer f.Close()
	return dbLocked(f)
}

// runningMembership reads the members from a database that an etcd is writing to. bbolt does not reuse the
// pages of a transaction until the second transaction after it. So the result is consistent if etcd has
// committed at most one transaction during the read, and otherwise the read is repeated.
func (p *memberDirs) runningMembership(e *inspectionCache) membership {
	f, info, err := p.openSnap("db")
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
			return e.membershipWhileRunning(&inspection{p: p, db: db})
		}
		if info, err = f.Stat(); err != nil {
			return membership{}
		}
	}
	return membership{}
}

// fingerprint returns a value that changes whenever one of the files that inspect reads changes.
func (p *memberDirs) fingerprint(segments []string) string {
	others, _ := names(p.snap, ".snap", "db") // also *.snap.db
	return p.fingerprintOf(segments, others)
}

// fingerprintOf returns the fingerprint of the given files in the WAL directory and in member/snap.
func (p *memberDirs) fingerprintOf(segments, others []string) string {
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
		add(p.wal, name)
	}
	for _, name := range others {
		add(p.snap, name)
	}
	return string(sum.Sum(nil))
}
