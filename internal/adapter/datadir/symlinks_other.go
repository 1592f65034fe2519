//go:build !linux

package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
)

// resolveLinks follows every link. The owner of a link is checked only on Linux.
func resolveLinks(path string) (string, fs.FileInfo, error) {
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", nil, err
	}
	info, err := os.Stat(real)
	return real, info, err
}
