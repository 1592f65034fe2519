package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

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
func (o *Owner) WriteRecord(dataDir, walDir string, r joiner.Record) error {
	dirs := []string{dataDir}
	if member := filepath.Join(dataDir, "member"); isMissing(member) { // WriteRecord checks whether a symlink is safe
		dirs = append(dirs, member)
	}
	if walDir != "" && r.WALMarker {
		dirs = append(dirs, walDir)
	}
	if err := o.make(dirs...); err != nil {
		return err
	}
	return WriteRecord(dataDir, walDir, r)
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

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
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
