package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// spaceAt returns the file system of dir's parent and its free bytes.
func spaceAt(dir string) (device, free uint64, err error) {
	var s unix.Statfs_t
	var at unix.Stat_t
	if err := errors.Join(unix.Statfs(filepath.Dir(dir), &s), unix.Stat(filepath.Dir(dir), &at)); err != nil {
		return 0, 0, err
	}
	return at.Dev, s.Bavail * uint64(s.Bsize), nil
}

// firstWAL is the space that every etcd version allocates first for a new WAL
// (wal.SegmentSizeBytes).
const firstWAL = 64 << 20 // bytes

// spaceShortage returns a message if less than firstWAL is free for the WAL directory, else "". It ignores
// file systems without blocks, such as /proc, and those that it cannot query.
func spaceShortage(walDir string) string {
	var s unix.Statfs_t
	err := onNearestExisting(walDir, func(dir string) error { return unix.Statfs(dir, &s) })
	if free := s.Bavail * uint64(s.Bsize); err == nil && s.Blocks > 0 && free < firstWAL {
		return fmt.Sprintf("%d MB are free for %q, but its first WAL file needs %d MB", free>>20, walDir, firstWAL>>20)
	}
	return ""
}

// freeAt returns the free bytes for a directory that may not exist yet.
func freeAt(dir string) (free uint64, err error) {
	var s unix.Statfs_t
	err = onNearestExisting(dir, func(dir string) error { return unix.Statfs(dir, &s) })
	return s.Bavail * uint64(s.Bsize), err
}

// allocated returns the disk space of a file. etcd's files may be sparse.
func allocated(info fs.FileInfo) uint64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(s.Blocks) * 512
	}
	return uint64(info.Size())
}
