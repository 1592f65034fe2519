package datadir

import "path/filepath"

// FreeBesideDatabase returns the free bytes on the file system of etcd's database.
func FreeBesideDatabase(dataDir string) (int64, error) {
	disk, err := diskOf(filepath.Join(dataDir, "member", "snap"))
	return disk.Free, err
}

// LeastFree returns the free bytes on the file system of the database or on that of the WAL, whichever is
// less.
func LeastFree(dataDir, walDir string) (int64, error) {
	db, err := FreeBesideDatabase(dataDir)
	if err != nil {
		return 0, err
	}
	wal, err := diskOf(walDirOf(dataDir, walDir))
	return min(db, wal.Free), err
}
