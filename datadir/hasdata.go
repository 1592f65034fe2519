package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
)

// HasData reports whether dataDir contains an etcd database, or walDir a WAL segment. An empty walDir means
// <dataDir>/member/wal. HasData does not open the files, so it says nothing about their state.
func HasData(dataDir, walDir string) bool {
	if walDir == "" && dataDir != "" {
		walDir = filepath.Join(dataDir, "member", "wal")
	}
	return hasMatch(dataDir, "member/snap/db") || hasMatch(walDir, "*-*.wal")
}

func hasMatch(dir, pattern string) bool {
	if dir == "" {
		return false
	}
	found, _ := fs.Glob(os.DirFS(dir), pattern) // unreadable files are treated as missing
	return len(found) > 0
}
