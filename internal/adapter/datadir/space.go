package datadir

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/room"
)

// Shortage says where a new member with this need would fill the disk, or returns "". If etcd is running, its next WAL file
// counts as free, because etcd deletes it when it stops.
func Shortage(dataDir, walDir string, need room.Need, isRunning bool) string {
	dbDir, logDir := filepath.Join(dataDir, "member", "snap"), walDirOf(dataDir, walDir)
	if isRunning && isAllocated(spareSegment(logDir)) {
		need.Log -= room.WALFileSize
	}

	if IsSameDisk(dbDir, logDir) {
		return shortageAt(dbDir, dataDir, need.Total())
	}
	return cmp.Or(shortageAt(dbDir, dataDir, need.Database), shortageAt(logDir, logDir, need.Log))
}

// DatabaseSize returns the size of the member's database, or 0 if it cannot be read.
func DatabaseSize(dataDir string) (size int64) {
	_, _ = WithDatabase(dataDir, func(_ *os.File, own int64) error { size = own; return nil })
	return size
}

// CountWALFiles returns the number of files of the member's log, or 0 if they cannot be listed.
func CountWALFiles(dataDir, walDir string) int {
	dirs, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return 0
	}
	defer dirs.close()
	files, _ := dirs.segments()
	return len(files)
}

// shortageAt ignores file systems without blocks, such as ramfs, and those that it cannot query.
func shortageAt(dir, shown string, needed int64) string {
	if disk, err := diskOf(dir); err == nil && disk.HasSize && disk.Free < needed {
		return fmt.Sprintf("%s are free for %q, and a new member needs %s", format.Bytes(disk.Free), shown, format.Bytes(needed))
	}
	return ""
}

// LacksNextSegment reports whether etcd has failed to allocate its next WAL file, for which there is room now. It tries
// only once (filePipeline.run in etcd's package wal), so it exits when the current file is full.
func LacksNextSegment(dataDir, walDir string) bool {
	const allocationTime = 10 * time.Second
	logDir := walDirOf(dataDir, walDir)
	next := spareSegment(logDir)
	hasFailed := next != nil && !isAllocated(next) && time.Since(next.ModTime()) > allocationTime
	return hasFailed && shortageAt(logDir, logDir, room.WALFile) == ""
}

// spareSegment returns the file in which etcd prepares its next WAL file, or nil. etcd uses two names in turn, and the
// older file is left from a crash.
func spareSegment(logDir string) (newest fs.FileInfo) {
	for _, name := range []string{"0.tmp", "1.tmp"} {
		info, err := os.Lstat(filepath.Join(logDir, name))
		if err == nil && (newest == nil || info.ModTime().After(newest.ModTime())) {
			newest = info
		}
	}
	return newest
}

func isAllocated(segment fs.FileInfo) bool {
	return segment != nil && segment.Size() >= room.WALFileSize
}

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
