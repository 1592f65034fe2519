package startcheck

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

const allRights = account.Read | account.Write | account.Search

// dirs checks that etcd can write to its data directory and its WAL directory.
func (c *check) dirs() {
	if c.user == nil || c.DataDir == "" {
		return
	}

	data := c.process.abs(c.DataDir)
	if c.checkWritable("data-dir", data, data) {
		for _, name := range []string{"member", "member/snap", "member/snap/db"} {
			if !c.checkUsableIfExists("data-dir", data, filepath.Join(data, name)) {
				break
			}
		}
	}

	if c.WALDir != "" {
		c.walDir(filepath.Clean(c.process.abs(c.WALDir)))
	}
}

// walDir checks a separate WAL directory. At its first start, etcd writes the WAL into a temporary directory next
// to the WAL directory, and then renames the temporary directory to replace it.
func (c *check) walDir(path string) {
	entries, err := os.ReadDir(path)
	switch {
	case errors.Is(err, fs.ErrPermission), !c.process.sharesPath(filepath.Dir(path)):
	case slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasSuffix(e.Name(), ".wal") }):
		c.checkWritable("wal-dir", path, path)
	case isMountPoint(path):
		c.failAt("wal-dir", path, "is a mount point, but etcd must replace its WAL directory at the first start: use a subdirectory of it", false)
	default:
		c.checkWritable("wal-dir", path, filepath.Dir(path))
	}
}

// checkWritable checks that etcd can create files in dir, which is either the path that the flag names (configuredPath)
// or its parent. A missing directory is not a problem if it can be created.
func (c *check) checkWritable(flag, configuredPath, dir string) bool {
	if !c.process.sharesPath(configuredPath) || fspath.IsBelow(dir, c.pendingChown...) {
		return false
	}
	if c.process.isReadOnly(dir) {
		c.failAt(flag, configuredPath, "the unit makes read-only (ProtectSystem=strict, DynamicUser=): add ReadWritePaths= or StateDirectory=", false)
		return false
	}
	if at := nearestExisting(dir); at != dir && !c.process.user.Dynamic { // elastic-etcd creates it for the user that Owner returns
		return c.checkUsableFor(flag, configuredPath, at+"/.", 0)
	}
	return c.checkUsableFor(flag, configuredPath, nearestExisting(dir)+"/", account.Write|account.Search)
}

// checkUsableIfExists checks that etcd can use a file or directory that an earlier etcd, or a tool that ran as root,
// has left in the data directory.
func (c *check) checkUsableIfExists(flag, configuredPath, path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		return false
	}
	if info.IsDir() {
		return c.checkUsableFor(flag, configuredPath, path, allRights)
	}
	return c.checkUsableFor(flag, configuredPath, path, account.Read|account.Write)
}

// nearestExisting returns the path itself or its nearest parent that exists.
func nearestExisting(path string) string {
	for path != filepath.Dir(path) {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		path = filepath.Dir(path)
	}
	return path
}

func isMountPoint(path string) bool {
	info, err := os.Lstat(path)
	parent, failed := os.Stat(filepath.Dir(path))
	if err != nil || failed != nil {
		return false
	}
	return info.IsDir() && info.Sys().(*syscall.Stat_t).Dev != parent.Sys().(*syscall.Stat_t).Dev
}

// Owner returns the user who must own the files and directories that are created for etcd. It returns nil if that
// user is root or unknown, or if systemd allocates the user at each start.
func (e Etcd) Owner() *datadir.Owner {
	if e.process.user == nil || e.process.user.Dynamic {
		return nil
	}
	a, err := e.process.user.Account()
	if err != nil || a.UID == 0 {
		return nil
	}
	return &datadir.Owner{UID: a.UID, GID: a.GID}
}
