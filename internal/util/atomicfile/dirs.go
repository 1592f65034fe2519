package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

const publicDir = 0o755

// MakeDirs creates a directory and its missing parents so that every user can read them, whatever
// the umask is. Our units run with UMask=0077, but the files that they write must be readable by
// applications, node_exporter and etcd's user. A directory that exists keeps its mode.
func MakeDirs(path string) error {
	path = filepath.Clean(path)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := MakeDirs(filepath.Dir(path)); err != nil {
		return err
	}
	if err := os.Mkdir(path, publicDir); errors.Is(err, fs.ErrExist) {
		return nil
	} else if err != nil {
		return err
	}
	// The owner of the parent may have replaced the new directory with a link.
	dir, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer dir.Close()
	info, err := dir.Stat()
	if err != nil || info.Mode()&publicDir == publicDir {
		return err
	}
	return dir.Chmod(info.Mode() | publicDir) // an inherited setgid bit stays
}
