package snapdir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/diskspace"
	"github.com/sttts/elastic-etcd/internal/util/flock"
	"github.com/sttts/elastic-etcd/joiner"
)

// temporaryName is the temporary name of the snapshot that is being written. If a run is killed, the file
// stays behind, and the next run deletes it.
const temporaryName = ".etcd-snapshot.unfinished"

// ErrBusy means that another process is writing a snapshot into the directory.
var ErrBusy = errors.New("another process is writing a snapshot into this directory")

// Dir is a directory of snapshots, locked against other processes.
type Dir struct {
	path string
	root *os.Root
	lock *os.File // the directory itself
}

// Open opens and locks a directory. If the directory does not exist, Open creates it, accessible only to
// the current user.
func Open(path string) (*Dir, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}

	if err := atomicfile.MakePrivateDir(path); err != nil {
		return nil, err
	}

	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, err
	}

	d := &Dir{path: path, root: root}
	if d.lock, err = root.Open("."); err == nil {
		err = flock.Lock(d.lock, flock.NoWait)
	}

	if errors.Is(err, flock.ErrBusy) {
		err = fmt.Errorf("%s: %w", path, ErrBusy)
	}

	if err != nil {
		d.Close()
		return nil, err
	}

	return d, nil
}

// Close unlocks the directory.
func (d *Dir) Close() {
	if d.lock != nil {
		_ = d.lock.Close()
	}
	_ = d.root.Close()
}

// File is a snapshot that is being written.
type File struct {
	*os.File
	dir   *Dir
	steps atomicfile.StepWriter
}

// Write fsyncs as it goes, because a single fsync at the end would stall an etcd on the same disk.
func (f *File) Write(b []byte) (int, error) {
	f.steps.File = f.File
	return f.steps.Write(b)
}

// Create creates a temporary file for a snapshot of this size, in bytes. It fails unless the disk has room for the
// snapshot, and for the additional bytes in the parameter beside. The file gets its final name from Keep.
func (d *Dir) Create(size, beside int64) (*File, error) {
	if err := d.root.Remove(temporaryName); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	disk, err := diskspace.Of(d.lock)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", d.path, err)
	}

	if uint64(disk.Free) < uint64(size+beside) {
		return nil, fmt.Errorf("%s has %d MB free, and the snapshot needs %d MB, including %d MB that must stay free: %w",
			d.path, disk.Free/1e6, (size+beside)/1e6, beside/1e6, syscall.ENOSPC)
	}

	f, err := d.root.OpenFile(temporaryName, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}

	return &File{File: f, dir: d}, nil
}

// Keep fsyncs the file and then renames it to its final name. It returns the path.
func (f *File) Keep(n Name) (string, error) {
	err := errors.Join(f.Sync(), f.Close())
	if err == nil {
		err = f.dir.root.Rename(temporaryName, n.String())
	}
	if err == nil {
		err = f.dir.lock.Sync()
	}
	return filepath.Join(f.dir.path, n.String()), err
}

// Drop deletes the file, unless Keep was successful.
func (f *File) Drop() {
	_ = f.Close()
	_ = f.dir.root.Remove(temporaryName)
}

// list returns the snapshots, sorted by time and revision. It ignores other files and symlinks.
func list(root *os.Root) ([]Name, error) {
	dir, err := root.Open(".")
	if err != nil {
		return nil, err
	}
	defer dir.Close()

	files, err := dir.ReadDir(-1)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}

	var names []Name
	for _, f := range files {
		if n, ok := Parse(f.Name()); ok && f.Type().IsRegular() {
			names = append(names, n)
		}
	}

	slices.SortFunc(names, func(a, b Name) int { // within one second, the highest revision is the newest
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Revision, b.Revision), cmp.Compare(a.Cluster, b.Cluster), cmp.Compare(a.String(), b.String()))
	})

	return names, nil
}

// Latest returns the newest snapshot of a cluster in a directory.
func Latest(path string, cluster joiner.ID) (n Name, found bool) {
	root, err := os.OpenRoot(path)
	if err != nil {
		return n, false
	}
	defer root.Close()

	all, err := list(root)
	if err != nil {
		return n, false
	}

	for _, of := range all {
		if of.Cluster == cluster {
			n = of
			found = true
		}
	}

	return n, found
}
