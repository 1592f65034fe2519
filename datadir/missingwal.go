package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/sttts/elastic-etcd/datadir/bolt"
	"github.com/sttts/elastic-etcd/joiner"
)

// findTracesWithoutWAL looks for traces of a member when the WAL is missing. If it finds any, the WAL was lost and the
// data is damaged. A database without members is left over from a failed first start, so the data
// directory is still reported as fresh.
func (p *memberDirs) findTracesWithoutWAL(d *joiner.Disk) error {
	list, err := names(p.snap, ".snap")
	if p.snap == nil || err != nil {
		return wrap("data directory", err)
	}
	for _, name := range list {
		if snapName.MatchString(name) {
			d.State, d.Detail = joiner.DiskDamaged, fmt.Sprintf("the WAL is missing, but %q is a snapshot of a member that ran", filepath.Join(p.snapDir(), name))
		}
	}
	if err := p.readDB(d); err != nil || d.State != joiner.DiskDamaged || !p.hasOtherLog() {
		return err
	}
	d.Detail = fmt.Sprintf("its WAL is in %q, not in %q: move it there, or remove the setting of the WAL directory", walDirOf(p.dataDir, ""), p.walDir)
	return nil
}

// readDB checks the database of etcd 3.
func (p *memberDirs) readDB(d *joiner.Disk) error {
	path := filepath.Join(p.snapDir(), "db")
	f, info, err := p.openSnap("db")
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case errors.Is(err, errNotRegular):
		d.State, d.Detail = joiner.DiskDamaged, fmt.Sprintf("%q is not a regular file", path)
		return nil
	case err != nil:
		return wrap("data directory", err)
	}
	defer f.Close()
	if info.Size() == 0 {
		return nil // etcd was stopped before its first write
	}
	d.Running = dbLocked(f)
	if d.Running {
		return nil
	}
	switch members, err := hasMembers(f, info.Size()); {
	case err != nil:
		d.State, d.Detail = joiner.DiskDamaged, fmt.Sprintf("the WAL is missing, and %q cannot be read: %v", path, err)
	case members:
		d.State, d.Detail = joiner.DiskDamaged, fmt.Sprintf("the WAL is missing, but %q belongs to a member that ran", path)
	}
	return nil
}

// hasMembers reports whether an etcd database contains members, including removed ones.
func hasMembers(r io.ReaderAt, size int64) (found bool, err error) {
	db, err := bolt.Open(r, size)
	if err != nil {
		return false, err
	}
	for _, bucket := range []string{"members", "members_removed"} {
		if e := db.Each(bucket, func(_, _ []byte) error { found = true; return nil }); e != nil {
			return false, e
		}
	}
	return found, nil
}
