package datadir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

// stagingName is the name, or the end of the name, of a directory in which a restore builds a member. A
// killed restore leaves it behind, and the next one deletes it.
const stagingName = "elastic-etcd-restoring"

// restoredFile is the file in member/ with this host's own copy of the recovery marker of a restore.
const restoredFile = "elastic-etcd-restored.json"

// Room returns an error if there is not enough free space to restore a database of size bytes. Files left
// by a killed restore count as free space, because NewSite deletes them.
//
// etcdutl allocates two WAL files, as etcd does. If the second does not fit, ext4 leaves it all the space there is, and the
// next write fails.
func Room(dataDir, walDir string, size int64) error {
	left := []string{filepath.Join(dataDir, stagingName)}
	if walDir != "" {
		left = append(left, filepath.Join(filepath.Dir(walDir), walStagingName(walDir)))
	}
	need := room.OfRestore(size)
	if walDir == "" || IsSameDisk(dataDir, filepath.Dir(walDir)) {
		return checkSpaceAt(dataDir, left, uint64(need.Total()))
	}
	return cmp.Or(checkSpaceAt(dataDir, left, uint64(need.Database)), checkSpaceAt(filepath.Dir(walDir), left, uint64(need.Log)))
}

func checkSpaceAt(dir string, left []string, needed uint64) error {
	disk, err := diskOf(dir)
	free := uint64(disk.Free)
	if err != nil {
		return err
	}

	device, _, err := spaceAt(filepath.Join(dir, stagingName))
	for _, old := range left {
		if at, _, failed := spaceAt(old); err == nil && failed == nil && at == device {
			needed -= min(needed, diskUsage(old))
		}
	}

	if free < needed {
		return fmt.Errorf("%q has %d MB free, and the restore needs %d MB: %w", dir, free/1e6, needed/1e6, syscall.ENOSPC)
	}

	return nil
}

// walStagingName returns the name of the staging directory for a separate WAL directory. It is created
// next to the WAL directory.
func walStagingName(walDir string) string { return "." + filepath.Base(walDir) + "." + stagingName }

// Site is the staging area in which a restore builds the data of a new member. It consists of empty
// directories that only the current user can enter, on the file systems of the data directory and the WAL
// directory. The etcd user may own their parents, so a program should access them through the open files
// that Dirs returns.
type Site struct {
	// Edits are the changes that Finish makes besides the recovery marker, and Receipt is what it stores with the data.
	// They are pointers so that a Site is comparable, and must not be nil.
	Edits   *revbump.Edits
	Receipt *Receipt

	data, wal *stagingDir // wal is nil if it is below the data directory
	dataDir   string
	walDir    string
	owner     *Owner
}

// stagingDir is one directory of a Site.
type stagingDir struct {
	parent *os.Root
	name   string
	root   *os.Root
	dir    *os.File
}

// NewSite creates the staging area for a new member. The data directory must not contain a member. The
// caller must close the Site.
func NewSite(dataDir, walDir string) (*Site, error) {
	made, err := makeDir(dataDir)
	if err != nil {
		return nil, wrap("restore", err)
	}

	s := &Site{Edits: &revbump.Edits{}, Receipt: &Receipt{}, dataDir: dataDir, walDir: walDir}
	if s.data, err = newStagingDir(made, stagingName); err == nil && walDir != "" {
		var above *os.Root
		if above, err = makeDir(filepath.Dir(walDir)); err == nil {
			s.wal, err = newStagingDir(above, walStagingName(walDir))
		}
	}

	if err != nil {
		s.Close()
		return nil, wrap("restore", err)
	}

	return s, nil
}

// newStagingDir creates an empty staging directory. It takes responsibility for closing parent.
func newStagingDir(parent *os.Root, name string) (s *stagingDir, err error) {
	s = &stagingDir{parent: parent, name: name}
	if err = errors.Join(parent.RemoveAll(name), parent.Mkdir(name, dirMode)); err == nil {
		s.root, err = parent.OpenRoot(name)
	}

	if err == nil {
		s.dir, err = s.root.Open(".")
	}

	if err == nil {
		err = checkOwnedByMe(s.dir)
	}

	if err != nil {
		s.close()
		return nil, err
	}

	return s, nil
}

// checkOwnedByMe fails if another user has put a directory in place of the new one.
func checkOwnedByMe(dir *os.File) error {
	info, err := dir.Stat()
	if err != nil {
		return err
	}
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	if int(s.Uid) != os.Geteuid() || info.Mode().Perm() != dirMode {
		return errMoved
	}
	return nil
}

func (s *stagingDir) close() {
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

// Finished describes properties of the restored data that the operator needs to know.
type Finished struct {
	Alarms []string // the types of the alarms that are still active
	Auth   bool     // authentication is enabled
}

// Finish adds the recovery marker to the member that etcdutl has restored from a snapshot, so that the new
// cluster has the marker from the moment it starts. It also advances the raft index and term, which etcdutl
// has reset. The parameters member and wal are directories, as for Place. The marker is written to key, with
// the value mark.
func (s *Site) Finish(member, wal, key string, mark joiner.RecoveryMarker, snapshot *os.File) (f Finished, err error) {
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

	f.Auth = string(enabled) == "\x01" || (s.Edits.Auth != nil && s.Edits.Auth.On)
	f.Alarms, err = s.finish(member, wal, key, mark, raftlog.Mark{Index: db.applied, Term: db.term})
	return f, err
}

func (s *Site) finish(member, wal, key string, mark joiner.RecoveryMarker, reached raftlog.Mark) (alarms []string, err error) {
	walDir := ""
	if s.wal != nil {
		walDir = filepath.Join(filepath.Dir(s.walDir), s.wal.name, wal)
	}

	p, err := openMemberDirs(filepath.Dir(filepath.Join(s.dataDir, s.data.name, member)), walDir)
	if err != nil {
		return nil, err
	}
	defer p.close()

	next, err := p.newContinuation(key, mark)
	if err == nil {
		next.edits = *s.Edits
		alarms, err = next.restore(reached)
	}

	if err == nil {
		err = writeFile(s.data.root, filepath.Join(member, restoredFile), []byte(mark.Value()+"\n"))
	}

	if err == nil {
		s.Receipt.Last = next.segment.Last
		err = s.Receipt.write(s.data.root, member)
	}

	return alarms, wrap("mark the restored data", err)
}

// readRestoreMarker reports whether the data was restored from a snapshot, and returns the recovery marker of that
// restore.
func (m *memberDirs) readRestoreMarker() (bool, joiner.RecoveryMarker) {
	member, _ := openDirIfAny(filepath.Dir(m.snapDir())) // it may be a link
	if member != nil {
		defer member.Close()
	}
	return readRestoreMarkerIn(member, restoredFile)
}

func readRestoreMarkerIn(root *os.Root, name string) (bool, joiner.RecoveryMarker) {
	if !hasFile(root, name) {
		return false, joiner.RecoveryMarker{}
	}
	b, _ := readFile(root, name) // an unreadable marker is treated as one that names no cluster and no member
	return true, joiner.ParseRecoveryMarker(b)
}

// Place moves a finished member to where etcd looks for it. The parameter member is the member's directory
// within the staging directory for the data, and wal is the WAL's directory within the staging directory for
// the WAL. After a crash between the two renames, the data is reported as damaged.
func (s *Site) Place(member, wal string) error {
	return withLock(s.dataDir, "restore", func(*os.Root) error {
		d, err := Read(s.dataDir, s.walDir)
		switch {
		case err != nil:
			return err
		case d.Running:
			return ErrRunning
		case d.State != joiner.DiskFresh:
			return fmt.Errorf("%q has the data of a member", s.dataDir)
		}

		if err := s.data.syncAndChown(member, s.owner); err != nil {
			return err
		}

		if s.wal != nil {
			if err := s.wal.syncAndChown(wal, s.owner); err != nil {
				return err
			}
		}

		if err := s.data.replace(member, "member"); err != nil || s.wal == nil {
			return err
		}

		return s.wal.replace(wal, filepath.Base(s.walDir))
	})
}

// syncAndChown syncs all files below a directory, and changes their owner to the given one or, if that is
// nil, to the owner of the staging directory's parent.
func (s *stagingDir) syncAndChown(name string, to *Owner) error {
	return fs.WalkDir(s.root.FS(), filepath.ToSlash(name), func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := s.root.Open(path)
		if err != nil {
			return err
		}
		if err = f.Sync(); err == nil {
			err = to.chown(s.parent, ".", f)
		}
		return errors.Join(err, f.Close())
	})
}

// replace moves a directory out of the staging directory, to the name to in its parent. It first deletes
// the markers and empty directories that belong to a bootstrap record. It fails if the destination
// contains anything else.
func (s *stagingDir) replace(from, to string) error {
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

// receiptFile is the file in member/ that holds the Receipt.
const receiptFile = "elastic-etcd-receipt.json"

// Receipt is what a restore records for the first start of etcd, and for a repetition of the command.
type Receipt struct {
	Request  string `json:"request"`  // a digest of the snapshot, and of the settings that shaped the data
	Revision int64  `json:"revision"` // of the snapshot
	// Members are the former members, whose hosts may restore a snapshot too.
	Members   []joiner.Member `json:"members,omitempty"`
	Unrelated []string        `json:"unrelated,omitempty"` // IDs and URLs that the operator calls unrelated
	// Timeline identifies the history of the data since this restore, under which backups are filed. It is kept
	// here, in its stored form, because the database has it only after the first start.
	Timeline string `json:"timeline,omitempty"`
	// Last is the index of the last log entry that the restore wrote, and is set by Site.Finish. etcd adds an entry when it
	// becomes leader, so data whose log still ends there has never acknowledged a write.
	Last uint64 `json:"last"`
}

func (r Receipt) write(root *os.Root, member string) error {
	return writeJSON(root, filepath.Join(member, receiptFile), r)
}

// ReadReceipt returns the receipt of the restore that created the data, or the zero value if none can be read.
func ReadReceipt(dataDir string) Receipt {
	member, _ := openDirIfAny(filepath.Join(dataDir, "member"))
	if member == nil {
		return Receipt{}
	}
	defer member.Close()
	var r Receipt
	if b, err := readFile(member, receiptFile); err != nil || json.Unmarshal(b, &r) != nil {
		return Receipt{}
	}
	return r
}
