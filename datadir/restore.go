package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/sttts/elastic-etcd/datadir/bolt"
	"github.com/sttts/elastic-etcd/datadir/raftlog"
	"github.com/sttts/elastic-etcd/joiner"
)

// restoring ends the name of a directory in which a member is made. A killed run leaves
// it behind, and the next one deletes it.
const restoring = "elastic-etcd-restoring"

// restoredFile is the copy of the mark beside the data, for this host itself.
const restoredFile = "elastic-etcd-restored.json"

// firstLog is what etcd needs beside its database, in bytes.
const firstLog = 64 << 20

// Room returns an error if there is no room to restore a database of this size, in bytes. What
// a killed restore left counts as free, because NewSite deletes it.
func Room(dataDir, walDir string, size int64) error {
	left := []string{filepath.Join(dataDir, restoring)}
	if walDir != "" {
		left = append(left, filepath.Join(filepath.Dir(walDir), scratchOfWAL(walDir)))
	}
	err := roomAt(dataDir, left, uint64(size)+firstLog)
	if err == nil && walDir != "" {
		err = roomAt(filepath.Dir(walDir), left, firstLog)
	}
	return wrap("restore", err)
}

func roomAt(dir string, left []string, needed uint64) error {
	free, err := freeAt(dir)
	if err != nil {
		return err
	}
	device, _, err := spaceAt(filepath.Join(dir, restoring))
	for _, old := range left {
		if at, _, failed := spaceAt(old); err == nil && failed == nil && at == device {
			needed -= min(needed, usedIn(old))
		}
	}
	if free < needed {
		return fmt.Errorf("%q has %d MB free, and the restore needs %d MB: %w", dir, free>>20, needed>>20, syscall.ENOSPC)
	}
	return nil
}

// scratchOfWAL returns the name of the directory beside a separate WAL dir in which its WAL is
// made.
func scratchOfWAL(walDir string) string { return "." + filepath.Base(walDir) + "." + restoring }

// Site is where the data of a new member is made: empty directories that only this user
// can enter, on the file systems of the data dir and the WAL dir. The etcd user may own
// the directories above. So a program should reach them by the open files.
type Site struct {
	data, wal *scratch // wal is nil if it is below the data dir
	dataDir   string
	walDir    string
	owner     *Owner
}

// scratch is one of these directories.
type scratch struct {
	parent *os.Root
	name   string
	root   *os.Root
	dir    *os.File
}

// NewSite prepares the place for a new member. The data dir must have no member. Close
// the Site.
func NewSite(dataDir, walDir string) (*Site, error) {
	made, err := makeDir(dataDir)
	if err != nil {
		return nil, wrap("restore", err)
	}
	s := &Site{dataDir: dataDir, walDir: walDir}
	if s.data, err = newScratch(made, restoring); err == nil && walDir != "" {
		var above *os.Root
		if above, err = makeDir(filepath.Dir(walDir)); err == nil {
			s.wal, err = newScratch(above, scratchOfWAL(walDir))
		}
	}
	if err != nil {
		s.Close()
		return nil, wrap("restore", err)
	}
	return s, nil
}

// newScratch makes an empty directory. It takes over the parent.
func newScratch(parent *os.Root, name string) (s *scratch, err error) {
	s = &scratch{parent: parent, name: name}
	if err = errors.Join(parent.RemoveAll(name), parent.Mkdir(name, dirMode)); err == nil {
		s.root, err = parent.OpenRoot(name)
	}
	if err == nil {
		s.dir, err = s.root.Open(".")
	}
	if err == nil {
		err = ownedByMe(s.dir)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// ownedByMe fails if another user has put a directory in place of the new one.
func ownedByMe(dir *os.File) error {
	info, err := dir.Stat()
	if err != nil {
		return err
	}
	if s, ok := info.Sys().(*syscall.Stat_t); ok && (int(s.Uid) != os.Geteuid() || info.Mode().Perm() != dirMode) {
		return errMoved
	}
	return nil
}

func (s *scratch) close() {
	if s == nil {
		return
	}
	if s.dir != nil {
		_ = s.dir.Close()
	}
	if s.root != nil {
		_ = s.root.Close()
	}
	_ = s.parent.RemoveAll(s.name)
	_ = s.parent.Close()
}

// Close deletes what Place has not moved.
func (s *Site) Close() {
	s.data.close()
	s.wal.close()
}

// Dirs returns the open directories. WAL is nil if the WAL belongs below the data.
func (s *Site) Dirs() (data, wal *os.File) {
	if s.wal == nil {
		return s.data.dir, nil
	}
	return s.data.dir, s.wal.dir
}

// Mark is Finish without the snapshot.
//
// Deprecated: Use Finish, which also works if the clock of the host is late.
func (s *Site) Mark(member, wal, key string, mark joiner.Recovered) error {
	_, err := s.finish(member, wal, key, mark, raftlog.Mark{})
	return err
}

// Finished is what the operator has to know of restored data.
type Finished struct {
	Alarms []string // the kinds of those that remain
	Auth   bool     // it is enabled
}

// Finish adds the mark of the restore to the member that etcdutl has made of a snapshot, so that
// its cluster has it from the first moment. It lets the raft index and term jump, which etcdutl has
// reset. member and wal are those of Place.
func (s *Site) Finish(member, wal, key string, mark joiner.Recovered, snapshot *os.File) (f Finished, err error) {
	info, err := snapshot.Stat()
	if err != nil {
		return f, err
	}
	file, err := bolt.Open(snapshot, info.Size())
	if err != nil {
		return f, err
	}
	var db backend
	enabled, err := file.Get("auth", "authEnabled")
	if err := errors.Join(err, db.readMeta(file)); err != nil {
		return f, err
	}
	f.Auth = string(enabled) == "\x01"
	f.Alarms, err = s.finish(member, wal, key, mark, raftlog.Mark{Index: db.applied, Term: db.term})
	return f, err
}

func (s *Site) finish(member, wal, key string, mark joiner.Recovered, reached raftlog.Mark) (alarms []string, err error) {
	walDir := ""
	if s.wal != nil {
		walDir = filepath.Join(filepath.Dir(s.walDir), s.wal.name, wal)
	}
	p, err := openPlace(filepath.Dir(filepath.Join(s.dataDir, s.data.name, member)), walDir)
	if err != nil {
		return nil, err
	}
	defer p.close()
	next, err := p.newSequel(key, mark)
	if err == nil {
		alarms, err = next.restore(reached)
	}
	if err == nil {
		err = writeFile(s.data.root, filepath.Join(member, restoredFile), []byte(mark.Value()+"\n"))
	}
	return alarms, wrap("mark the restored data", err)
}

// restored reports whether the data was restored from a snapshot, and returns the mark of that.
func (p *place) restored() (bool, joiner.Recovered) {
	member, _ := openDirIfAny(filepath.Dir(p.snapDir())) // it may be a link
	if member != nil {
		defer member.Close()
	}
	return restoredIn(member, restoredFile)
}

func restoredIn(root *os.Root, name string) (bool, joiner.Recovered) {
	if !holdsFile(root, name) {
		return false, joiner.Recovered{}
	}
	b, _ := readFile(root, name) // a mark that cannot be read leaves nothing behind
	return true, joiner.ParseRecovered(b)
}

// Place moves a finished member to where etcd looks for it. member is its directory in the
// directory for data, wal that of the WAL in the other one. After a crash in between, the
// data counts as damaged.
func (s *Site) Place(member, wal string) error {
	return locking(s.dataDir, "restore", func(*os.Root) error {
		d, err := Read(s.dataDir, s.walDir)
		switch {
		case err != nil:
			return err
		case d.Running:
			return ErrRunning
		case d.State != joiner.DiskFresh:
			return fmt.Errorf("%q has the data of a member", s.dataDir)
		}
		if err := s.data.hand(member, s.owner); err != nil {
			return err
		}
		if s.wal != nil {
			if err := s.wal.hand(wal, s.owner); err != nil {
				return err
			}
		}
		if err := s.data.replace(member, "member"); err != nil || s.wal == nil {
			return err
		}
		return s.wal.replace(wal, filepath.Base(s.walDir))
	})
}

// hand gives all files below a directory to an owner, or else to that of the parent, and syncs them.
func (s *scratch) hand(name string, to *Owner) error {
	return fs.WalkDir(s.root.FS(), filepath.ToSlash(name), func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := s.root.Open(path)
		if err != nil {
			return err
		}
		if err = f.Sync(); err == nil {
			err = to.own(s.parent, ".", f)
		}
		return errors.Join(err, f.Close())
	})
}

// replace moves a directory to a name in the parent. What a founder record left there is
// deleted first. Anything else there makes it fail.
func (s *scratch) replace(from, to string) error {
	for _, marker := range []string{markerFile, defaultWAL + "/" + walMarker, filepath.Base(to) + "/" + walMarker} {
		if err := s.parent.Remove(marker); err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return err
		}
	}
	for _, dir := range []string{defaultWAL, "member/snap"} {
		_ = removeEmpty(s.parent, dir)
	}
	if err := removeEmpty(s.parent, to); err != nil {
		return fmt.Errorf("%w: move what is there elsewhere", err)
	}
	if err := s.parent.Rename(filepath.Join(s.name, from), to); err != nil {
		return err
	}
	return syncDir(s.parent, ".")
}

// removeEmpty deletes an empty directory. A missing one is no error.
func removeEmpty(root *os.Root, name string) error {
	info, err := root.Lstat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%s is not a directory", name)
	}
	return root.Remove(name)
}
