package atomicfile

import (
	"os"
	"path/filepath"
)

// Symlink creates a symbolic link, or replaces an existing one without a moment in which it is missing.
func Symlink(target, link string) error {
	dir := filepath.Dir(link)
	if err := MakeDirs(dir); err != nil {
		return err
	}

	temporary := filepath.Join(dir, "."+filepath.Base(link)+".tmp")
	_ = os.Remove(temporary) // left by a run that was killed
	if err := os.Symlink(target, temporary); err != nil {
		return err
	}

	if err := os.Rename(temporary, link); err != nil {
		_ = os.Remove(temporary)
		return err
	}

	return SyncDir(dir)
}
