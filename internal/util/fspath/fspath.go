// Package fspath answers simple questions about paths. Each answer is false if the path cannot be examined, so a
// caller that must distinguish "no" from "unknown" needs the error of package os instead.
package fspath

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Exists reports whether something is at the path. A symbolic link exists even if its target does not.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// IsMissing reports whether it is certain that nothing is at the path. It is not the opposite of Exists: both are false
// after any other error, such as a lack of permission.
func IsMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// IsSameFile reports whether two paths lead to the same existing file or directory. It follows symbolic links.
func IsSameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// IsBelow reports whether path is one of dirs, or is inside one. It compares the cleaned paths, and does not read the
// file system, so it follows no symbolic links.
func IsBelow(path string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		rel, err := filepath.Rel(dir, path)
		return err == nil && filepath.IsLocal(rel)
	})
}
