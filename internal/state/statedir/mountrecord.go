package statedir

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// MountRecord stores the mount points of the data directory and the WAL directory, so that a disk that is not mounted yet
// is not mistaken for a lost one. The zero value stores nothing.
type MountRecord struct {
	file string
	dirs []etcdDir
}

// etcdDir is the data dir or the WAL dir.
type etcdDir struct {
	path  string
	parts []string // where its files are: each may be a link or a mount point
	files []string // patterns of the files that etcd writes to
}

// mountsFormat is the stored format. Its keys are the directories that are not on the root disk.
type mountsFormat struct {
	Dirs map[string]mountedDir `json:"dirs"`
}

type mountedDir struct {
	Points []string `json:"mount_points"`
	// Written is a lower bound for the time of etcd's last write to the directory. It distinguishes data that was moved
	// off the disk from an old copy that is hidden below the mount point.
	Written time.Time `json:"written"`
}

// MountRecordOf returns the record for a data directory. The record is stored below dir, or not at all if dir is "".
func MountRecordOf(dir, dataDir, walDir string) (r MountRecord) {
	if dataDir == "" {
		return r
	}
	dataDir, walDir = absolute(dataDir), absolute(walDir)
	r.dirs = []etcdDir{{dataDir, []string{dataDir + "/member/snap", dataDir + "/member/wal"}, []string{"member/snap/db", "member/wal/*.wal"}}}
	if walDir != "" {
		r.dirs = append(r.dirs, etcdDir{walDir, []string{walDir}, []string{"*.wal"}})
	}
	if sum := sha256.Sum256([]byte(dataDir)); dir != "" {
		r.file = absolute(filepath.Join(dir, startsDir, fmt.Sprintf("mounts-%x.json", sum[:8])))
	}
	return r
}

// Missing returns a disk that the last start used and that is not mounted now, or nil. A disk does not count as missing if
// the data was moved off it.
func (r MountRecord) Missing(table func() mounts.Table) *joiner.Unmounted {
	stored := r.read()
	for _, d := range r.dirs {
		last, recorded := stored[d.path]
		if !recorded {
			continue
		}
		written := d.lastWrite() // must come before reading the mount table, because this access makes autofs mount the disk
		point := table().Missing(last.Points, d.parts...)
		lacksCurrentData := written.IsZero() || written.Before(last.Written)
		if point != "" && lacksCurrentData {
			return &joiner.Unmounted{Dir: d.path, Point: point, File: r.file, Outdated: !written.IsZero()}
		}
	}

	return nil
}

// EmptyDirs returns the directories in which etcd has no data.
func (r MountRecord) EmptyDirs() (paths []string) {
	for _, d := range r.dirs {
		if d.lastWrite().IsZero() {
			paths = append(paths, d.path)
		}
	}
	return paths
}

// SaveStart records the mount points with which etcd starts now.
func (r MountRecord) SaveStart(table mounts.Table, now time.Time) error {
	return r.save(table, func(d etcdDir, last mountedDir, sameDisk bool) time.Time {
		if !sameDisk { // the data may just have been copied here, with its times
			return now
		}
		return slices.MaxFunc([]time.Time{last.Written, d.lastWrite().Truncate(time.Second)}, time.Time.Compare)
	})
}

// SaveRunning records the mount points of a running etcd, which may have been started without a record.
func (r MountRecord) SaveRunning(table mounts.Table) error {
	return r.save(table, func(d etcdDir, last mountedDir, sameDisk bool) time.Time {
		if sameDisk {
			return last.Written
		}
		return d.lastWrite().Truncate(time.Second) // a copy may lose the fraction
	})
}

func (r MountRecord) save(table mounts.Table, written func(d etcdDir, last mountedDir, sameDisk bool) time.Time) error {
	if r.file == "" || len(table) == 0 {
		return nil
	}

	stored := r.read()
	next := map[string]mountedDir{}
	for _, d := range r.dirs {
		if points, last := table.Points(d.parts...), stored[d.path]; len(points) > 0 {
			next[d.path] = mountedDir{points, written(d, last, slices.Equal(points, last.Points)).UTC()}
		}
	}

	switch {
	case len(next) == 0 && len(stored) == 0:
		return nil
	case len(next) == 0:
		return atomicfile.Remove(r.file)
	}

	return atomicfile.WriteJSON(r.file, mountsFormat{next}, publicMode)
}

// read returns nil for a record that is missing or cannot be read.
func (r MountRecord) read() map[string]mountedDir {
	stored, _ := atomicfile.ReadJSON[mountsFormat](r.file)
	return stored.Dirs
}

// lastWrite returns when etcd last wrote to the directory, or zero if it has no data.
func (d etcdDir) lastWrite() (last time.Time) {
	dir := os.DirFS(d.path)
	for _, pattern := range d.files {
		names, _ := fs.Glob(dir, pattern)
		for _, name := range names {
			if info, err := fs.Stat(dir, name); err == nil && info.ModTime().After(last) {
				last = info.ModTime()
			}
		}
	}
	return last
}
