package datadir

import (
	"errors"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// readOnly returns the first directory that is on a read-only file system, or would be
// created there. It ignores permissions: etcd may run as another user.
func readOnly(dirs ...string) string {
	for _, dir := range dirs {
		if errors.Is(checkWritable(dir), unix.EROFS) {
			return dir
		}
	}
	return ""
}

// checkWritable checks a directory, or its nearest existing parent.
func checkWritable(dir string) error {
	return onNearestExisting(dir, func(dir string) error { return unix.Access(dir, unix.W_OK) })
}

func onNearestExisting(dir string, ask func(string) error) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	for {
		err := ask(dir)
		if !errors.Is(err, unix.ENOENT) || dir == "/" {
			return err
		}
		dir = filepath.Dir(dir)
	}
}
