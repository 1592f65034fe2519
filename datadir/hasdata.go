package datadir

import (
	"io/fs"
	"os"
	"path/filepath"
)

// HasData reports whether an etcd has left a database in dataDir or a WAL segment in walDir, which
// defaults to its place in dataDir. It opens neither, so it says nothing about their state.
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
