package mounts

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// OpenBeneath opens the directory point/name as it would be if nothing were mounted at point. It changes no mount table.
// It needs root and Linux 5.2.
func OpenBeneath(point, name string) (*os.Root, error) {
	// Without AT_RECURSIVE, the detached copy of the parent's mount lacks the mounts below it.
	fd, err := unix.OpenTree(unix.AT_FDCWD, filepath.Dir(point), unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	return os.OpenRoot(fmt.Sprintf("/proc/self/fd/%d/%s/%s", fd, filepath.Base(point), name))
}
