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
