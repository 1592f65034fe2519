package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/sttts/elastic-etcd/joiner"
)

// Owner is the user who runs etcd. What this package creates belongs to the owner of the directory
// above it, which is wrong where that is root. A nil Owner means that the user is not known.
type Owner struct{ UID, GID int }

// MakeDirs creates what etcd's user may lack the right to create: the data dir, and the directory
// above a separate WAL dir. Directories that exist keep their owner.
func (o *Owner) MakeDirs(dataDir, walDir string) error {
	if walDir == "" {
		return o.make(dataDir)
	}
	return o.make(dataDir, filepath.Dir(filepath.Clean(walDir)))
}

// WriteRecord is the function WriteRecord, with directories that belong to o.
func (o *Owner) WriteRecord(dataDir, walDir string, r joiner.Record) error {
	dirs := []string{dataDir}
	if member := filepath.Join(dataDir, "member"); missing(member) { // WriteRecord judges a link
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

// NewSite is the function NewSite, for a member that belongs to o.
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

func missing(path string) bool {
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

// of returns o, or else the owner of a directory. It is nil if this process cannot give files away.
func (o *Owner) of(root *os.Root, dir string) (*Owner, error) {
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

// own gives a new file or directory to o, or else to the owner of its parent directory. root
// creates it, but etcd seldom runs as root. It uses the open file, because the name may have been
// replaced.
func (o *Owner) own(root *os.Root, dir string, f *os.File) error {
	to, err := o.of(root, dir)
	if to == nil {
		return err
	}
	return f.Chown(to.UID, to.GID)
}

// inherited is no Owner: the directory above decides.
var inherited *Owner
