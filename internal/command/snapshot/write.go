package snapshot

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/diskspace"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/room"
)

// Target is where snapshot check --write creates its file.
type Target struct {
	dir  string
	name string // is empty for the usual name of a snapshot
}

// NewTarget checks the path of a directory or a new file, so that a mistake shows before a long download.
func NewTarget(path string) (_ Target, err error) {
	if path == "" || path == "-" {
		return Target{}, exit.Usagef("--write=%q must be the path of a new file, or a directory", path)
	}
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return Target{dir: path}, nil
	}
	if _, err := os.Lstat(path); err == nil {
		return Target{}, errExists(path)
	}

	var t Target
	t.dir, t.name = filepath.Split(path)
	if _, err := os.Stat(t.dir + "."); err != nil {
		return Target{}, exit.Refused(fmt.Errorf("the directory of --write cannot be used: %w", err))
	}
	if t.dir == "" {
		t.dir = "."
	}
	return t, nil
}

func errExists(path string) error {
	return exit.Refused(fmt.Errorf("%s exists, and --write never replaces a file", path)).WithHintf("delete it, or pass another path")
}

// Write checks a snapshot, and writes it at the chosen revision, without encryption or compression, and with its hash.
func (t Target) Write(ctx context.Context, source snapfile.Source) (_ WriteResult, err error) {
	plain, found, err := source.Open(ctx)
	if err != nil {
		return WriteResult{}, err
	}
	defer plain.Close()

	path, err := t.pathFor(found)
	if err != nil {
		return WriteResult{}, err
	}

	info, err := plain.Stat()
	if err != nil {
		return WriteResult{}, exit.Unexpected(err)
	}

	size := info.Size() - sha256.Size
	// The hash is that of the check, because a new one would hide a change of the file since then. If the database was
	// rebuilt or rewound, that hash no longer applies, and createFile computes another.
	hash := found.Checksum[:]
	if found.IsRebuilt() {
		size, hash = info.Size(), nil
	}
	if found.IsRewound() {
		stop := source.Meter.Start(progress.Task{What: "rewinding the snapshot", Size: size})
		size, err = source.Rewind(plain, found)
		stop()
		hash = nil
	}
	if err != nil {
		return WriteResult{}, err
	}

	switch err := createFile(ctx, path, io.NewSectionReader(plain, 0, size), hash, source.Meter); {
	case errors.Is(err, fs.ErrExist):
		return WriteResult{}, errExists(path)
	case ctx.Err() != nil && err != nil:
		return WriteResult{}, exit.NotNow(fmt.Errorf("%s was not written: %w", path, context.Cause(ctx)))
	case err != nil:
		return WriteResult{}, exit.WriteFailed(fmt.Errorf("%s was not written: %w", path, err))
	}

	return WriteResult{found, WrittenFile{path, size + sha256.Size}}, nil
}

func (t Target) pathFor(s snapfile.Snapshot) (string, error) {
	name := t.name
	if name == "" {
		if s.Cluster == nil {
			return "", exit.Usagef("the snapshot's name does not say its cluster and its time, so --write needs the path of a file")
		}
		name = snapdir.Name{At: s.State.Time, Cluster: *s.Cluster, Revision: s.Revision}.String()
	}

	path := strings.TrimSuffix(t.dir, "/") + "/" + name // filepath.Join would resolve .. without regard to symbolic links
	if _, err := os.Lstat(path); err == nil {
		return "", errExists(path)
	}
	return path, nil
}

// createFile writes a database and its hash, which it computes if that is nil. The file appears once it is complete and
// synced.
func createFile(ctx context.Context, path string, db *io.SectionReader, hash []byte, meter *progress.Meter) error {
	dir, _ := filepath.Split(path)
	if disk, err := diskspace.At(dir); err == nil && disk.HasSize && disk.Free < db.Size()+room.WALFile {
		return fmt.Errorf("its disk has %s free, and the snapshot needs %s, beside %s that must stay free: %w",
			format.Bytes(disk.Free), format.Bytes(db.Size()), format.Bytes(int64(room.WALFile)), syscall.ENOSPC)
	}

	f, err := os.CreateTemp(dir, ".etcd-snapshot.unfinished-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	defer f.Close()

	var done atomic.Int64
	defer meter.Start(progress.Task{What: "writing the snapshot", Size: db.Size(), Done: done.Load})()
	computed := sha256.New()
	var to io.Writer = &atomicfile.StepWriter{File: f}
	if hash == nil {
		to = io.MultiWriter(to, computed)
	}

	const step = 1 << 20
	for buffer := make([]byte, step); done.Load() < db.Size(); {
		n, err := io.ReadFull(db, buffer[:min(step, db.Size()-done.Load())])
		if err == nil {
			_, err = to.Write(buffer[:n])
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		done.Add(int64(n))
	}

	if hash == nil {
		hash = computed.Sum(nil)
	}
	_, err = f.Write(hash)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}

	if err := renameUnlessTaken(f.Name(), path); err != nil {
		return err
	}
	return atomicfile.SyncDir(dir)
}

// renameUnlessTaken is atomic where the file system has hard links, which that of a USB drive may lack.
func renameUnlessTaken(from, to string) error {
	if err := os.Link(from, to); err == nil {
		return os.Remove(from)
	}
	if _, err := os.Lstat(to); err == nil {
		return fs.ErrExist
	}
	return os.Rename(from, to)
}

// WriteResult is the output of -o json.
type WriteResult struct {
	snapfile.Snapshot
	Written WrittenFile `json:"written"`
}

// WrittenFile is what --write has created.
type WrittenFile struct {
	File string `json:"file"`
	Size int64  `json:"size"`
}
