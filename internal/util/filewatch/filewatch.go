// Package filewatch detects by polling that files have changed. Unlike inotify, that also notices a new mount or a new
// target of a symbolic link anywhere in a path.
package filewatch

import (
	"io/fs"
	"os"
)

// Versions has the state of some files at one time, by path. It is nil for a file that was not accessible.
type Versions map[string]fs.FileInfo

// Of returns the present state of the files.
func Of(paths ...string) Versions {
	v := Versions{}
	for _, path := range paths {
		v[path] = stat(path)
	}
	return v
}

// Changed reports whether one of the files was written, replaced, created or removed since.
func (v Versions) Changed() bool {
	for path, before := range v {
		if !isSame(before, stat(path)) {
			return true
		}
	}
	return false
}

func stat(path string) fs.FileInfo {
	info, err := os.Stat(path)
	if err != nil {
		return nil
	}
	return info
}

func isSame(a, b fs.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
