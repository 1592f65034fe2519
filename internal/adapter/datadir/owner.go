package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/joiner"
)

// Owner is the user who runs etcd. By default, the files that this package creates get the owner of their
// parent directory, which is wrong if that is root. The methods of Owner use this user instead. A nil
// Owner means that the user is unknown.
type Owner struct{ UID, GID int }

// MakeDirs creates the directories that etcd's user may not be allowed to create: the data directory, and
// the parent of a separate WAL directory. Existing directories keep their owner.
func (o *Owner) MakeDirs(dataDir, walDir string) error {
	if walDir == "" {
		return o.make(dataDir)
	}
	return o.make(dataDir, filepath.Dir(filepath.Clean(walDir)))
}

// WriteRecord is like the function WriteRecord, but the directories that it creates belong to o.
func (o *Owner) WriteRecord(dataDir, walDir string, r joiner.BootstrapRecord) error {
	markedDir := walDir
	if !r.WALMarker {
		markedDir = ""
	}
	if err := o.makeMemberDirs(dataDir, markedDir); err != nil {
		return err
	}
	return WriteRecord(dataDir, walDir, r)
}

func (o *Owner) makeMemberDirs(dataDir, walDir string) error {
	dirs := []string{dataDir}
	// If member/ exists, it may be a symlink, which o.make would follow. It is then left to the caller, which refuses a
	// symlink that leads out of the data directory.
	if member := filepath.Join(dataDir, "member"); fspath.IsMissing(member) {
		dirs = append(dirs, member)
	}
	if walDir != "" {
		dirs = append(dirs, walDir)
	}
	return o.make(dirs...)
}

// MarkEmptyWAL puts an empty file into the WAL directory of a host without data. etcd 3 deletes it when it creates its
// WAL.
func (o *Owner) MarkEmptyWAL(dataDir, walDir, name string) error {
	if err := o.makeMemberDirs(dataDir, walDir); err != nil {
		return err
	}
	if err := MakeDir(dataDir); err != nil {
		return err
	}
	return withLock(dataDir, "mark the WAL directory", func(root *os.Root) error {
		if err := errors.Join(checkLinkStaysInside(root, "member"), mkdirIn(root, "member")); err != nil {
			return err
		}
		return writeInWALDir(root, walDir, name, nil)
	})
}

// NewSite is like the function NewSite, but the files of the new member will belong to o.
func (o *Owner) NewSite(dataDir, walDir string) (*Site, error) {
	if err := o.MakeDirs(dataDir, walDir); err != nil {
		return nil, err
	}
	s, err := NewSite(dataDir, walDir)
	if err == nil {
		s.owner = o
	}
	return s, err
}

func (o *Owner) make(dirs ...string) error {
	if o == nil {
		return nil
	}
	for _, dir := range dirs {
		root, err := o.makeDir(dir)
		if err != nil {
			return wrap("make a directory for etcd", err)
		}
		_ = root.Close()
	}
	return nil
}

// forNewFile returns the owner for a new file in dir: o if it is not nil, and otherwise the owner of dir.
// It returns nil if this process is not root, and so cannot change owners.
func (o *Owner) forNewFile(root *os.Root, dir string) (*Owner, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}

	if o != nil {
		return o, nil
	}

	info, err := root.Stat(dir)
	if err != nil {
		return nil, err
	}

	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return &Owner{int(s.Uid), int(s.Gid)}, nil
	}

	return nil, nil
}

// chown changes the owner of a new file or directory to o or, if o is nil, to the owner of its parent
// directory. That is needed because root creates the file, and etcd seldom runs as root. It acts on the
// open file, because the name may have been replaced.
func (o *Owner) chown(root *os.Root, dir string, f *os.File) error {
	to, err := o.forNewFile(root, dir)
	if to == nil {
		return err
	}
	return f.Chown(to.UID, to.GID)
}

// inherited is the nil Owner: new files get the owner of their parent directory.
var inherited *Owner

// Take gives etcd's files to o. That is needed if the disk comes from another system, on which etcd's user had a
// different ID. It covers the data directory and the WAL directory with all their contents, the fallback copy of
// the bootstrap record, and a parent of either directory if it has the same owner as that directory. It leaves the
// files of root alone.
//
// The result found reports whether any file needed a new owner. With dryRun, Take only finds that out.
func (o *Owner) Take(dataDir, walDir string, dryRun bool) (found bool, err error) {
	if o == nil {
		return false, nil
	}

	t := takeover{to: *o, dryRun: dryRun}
	for _, dir := range []string{dataDir, walDir} {
		if dir == "" || fspath.IsMissing(dir) {
			continue
		}
		if err := t.tree(filepath.Clean(dir)); err != nil {
			return t.found, fmt.Errorf("give %q to etcd's user: %w", dir, err)
		}
	}

	return t.found, nil
}

type takeover struct {
	to            Owner
	dryRun, found bool
}

// tree changes the owner of dir, of everything in it, and of the fallback copy of the bootstrap record next to it.
// It also changes the parent if that has the same owner as dir, and is not the home directory of that user. The
// parent comes first, because after an interruption the next call could not compare the owners if dir had already
// been changed.
func (t *takeover) tree(dir string) error {
	root, err := openDir(dir)
	if err != nil {
		return err
	}
	defer root.Close()

	parent, err := openDir(filepath.Dir(dir))
	if err != nil {
		return err
	}
	defer parent.Close()

	if uid := ownerOf(root, "."); uid == ownerOf(parent, ".") && !isHomeOf(uid, filepath.Dir(dir)) {
		if err := t.file(parent, "."); err != nil {
			return err
		}
	}

	if err := t.file(parent, filepath.Base(dir)+fallbackSuffix); err != nil {
		return err
	}

	return fs.WalkDir(root.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return t.file(root, name)
	})
}

// file changes the owner of one file or directory, unless it belongs to root. It skips a file with several hard
// links, because it may also be in the directory of another user.
func (t *takeover) file(root *os.Root, name string) error {
	info, err := root.Lstat(name)
	if err != nil {
		return nil // there is nothing to change
	}

	s := info.Sys().(*syscall.Stat_t)
	isShared := !info.IsDir() && s.Nlink > 1
	if s.Uid == 0 || int(s.Uid) == t.to.UID || isShared {
		return nil
	}

	t.found = true
	if t.dryRun {
		return nil
	}

	return root.Lchown(name, t.to.UID, t.to.GID)
}

// ownerOf returns the user ID of a file's owner, or that of root if it is unknown.
func ownerOf(root *os.Root, name string) int {
	info, err := root.Lstat(name)
	if err != nil {
		return 0
	}
	return int(info.Sys().(*syscall.Stat_t).Uid)
}

func isHomeOf(uid int, dir string) bool {
	u, err := user.LookupId(strconv.Itoa(uid))
	return err == nil && filepath.Clean(u.HomeDir) == dir
}
