package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// SyncDir makes the names in a directory durable. It is no error if the file system cannot sync directories.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(fsync(d), d.Close())
}

// Sync makes a regular file or a directory durable that another program has written, or whose owner or mode has
// changed. That includes its name, and a symbolic link that leads to it.
func Sync(path string) error {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}

	f, err := os.OpenFile(target, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}

	return errors.Join(fsync(f), f.Close(), SyncNames(target, path))
}

// SyncNames makes it durable that these paths exist, or that they are gone, by syncing each of their directories once.
// If a directory is gone too, it syncs the nearest one above it.
func SyncNames(paths ...string) error {
	synced := map[string]bool{}
	for _, path := range paths {
		dir := filepath.Dir(filepath.Clean(path))
		for fspath.IsMissing(dir) && dir != filepath.Dir(dir) {
			dir = filepath.Dir(dir)
		}
		if synced[dir] {
			continue
		}

		// A user who may write to a directory but not read it has no means to sync it.
		if err := SyncDir(dir); err != nil && !errors.Is(err, fs.ErrPermission) {
			return err
		}
		synced[dir] = true
	}

	return nil
}

// fsync ignores the errors with which a file system says that it has no such operation.
func fsync(f *os.File) error {
	err := f.Sync()
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
