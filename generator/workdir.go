package generator

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/homedir"
)

// workingDirectory resolves WorkingDirectory= as systemd reports it: ~ is the user's home, and a directory that has the
// prefix - in the file has the prefix !. If such a directory is missing, the process runs in /. systemd creates the
// managed directories first.
func workingDirectory(reported, userName string, managed []string) string {
	dir, isOptional := strings.CutPrefix(reported, "!")
	if dir == "~" {
		dir = homedir.Of(cmp.Or(userName, "0"))
	}

	if isOptional && !slices.Contains(managed, filepath.Clean(dir)) {
		if _, err := os.Stat(dir); os.IsNotExist(err) {
			return "/"
		}
	}
	return dir
}

// formerPlaceOf returns where an earlier release has put a relative directory of etcd's data, or "" if there is no data
// at such a place. That release took the ! or ~ with which systemd reports WorkingDirectory= for a part of the path. It
// prepended the reported text once or twice, so the data is in a directory such as
// /var/lib/etcd/!/var/lib/etcd/NAME.etcd.
func (u Unit) formerPlaceOf(path string) string {
	if u.reportedDir == "" || u.reportedDir == u.WorkingDirectory {
		return ""
	}

	for _, prefix := range []string{filepath.Join(u.reportedDir, u.reportedDir), u.reportedDir} {
		dir := filepath.Join(u.WorkingDirectory, prefix, path)
		isOfEtcd := func(e os.DirEntry) bool { return e.Name() == "member" || filepath.Ext(e.Name()) == ".wal" }
		if entries, _ := os.ReadDir(dir); slices.ContainsFunc(entries, isOfEtcd) {
			return dir
		}
	}
	return ""
}
