// Package diskspace reports the free space of a file system.
package diskspace

import (
	"math"
	"os"
	"syscall"
)

// Space describes a file system.
type Space struct {
	Free    int64 // the bytes that a user other than root can still write
	HasSize bool  // false for file systems without blocks, such as ramfs and /proc, for which Free means nothing
}

// At returns the space of the file system that contains path.
func At(path string) (Space, error) {
	var s syscall.Statfs_t
	err := syscall.Statfs(path, &s)
	return spaceOf(s), err
}

// Of is like At, for an open file.
func Of(f *os.File) (Space, error) {
	var s syscall.Statfs_t
	err := syscall.Fstatfs(int(f.Fd()), &s)
	return spaceOf(s), err
}

func spaceOf(s syscall.Statfs_t) Space {
	return Space{Free: int64(min(uint64(s.Bavail)*uint64(s.Bsize), math.MaxInt64)), HasSize: s.Blocks > 0}
}

// IsShared reports whether two paths exist, and are on the same file system.
func IsShared(a, b string) bool {
	var one, other syscall.Stat_t
	return syscall.Stat(a, &one) == nil && syscall.Stat(b, &other) == nil && one.Dev == other.Dev
}
