package datadir

import (
	"math"
	"path/filepath"
)

// FreeBesideDatabase returns the free bytes on the file system of etcd's database.
func FreeBesideDatabase(dataDir string) (int64, error) {
	free, err := freeAt(filepath.Join(dataDir, "member", "snap"))
	return int64(min(free, math.MaxInt64)), err
}

// LeastFree returns the free bytes on the file system of the database or on that of the WAL, whichever is
// less.
func LeastFree(dataDir, walDir string) (int64, error) {
	db, err := FreeBesideDatabase(dataDir)
	if err != nil {
		return 0, err
	}
	wal, err := freeAt(walDirOf(dataDir, walDir))
	return int64(min(uint64(db), wal)), err
}
