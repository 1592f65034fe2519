package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// ErrLink is the error for a link that etcd follows and elastic-etcd does not. The etcd
// user may have planted the link, and elastic-etcd runs as root.
var ErrLink = errors.New("a link that is not followed")

// errMoved is the error for a path that changed between two checks.
var errMoved = errors.New("the path changed during the check")

// openDir opens a directory. Files below it are then opened only through the os.Root, which no link can
// leave. A link on the path itself is followed if it belongs to root, to this user, or to the owner of its
// target. The last case is safe, because the link then leads only to a directory that its owner already
// controls.
func openDir(path string) (*os.Root, error) {
	real, info, err := resolveLinks(path)
	if err == nil && !info.IsDir() {
		err = syscall.ENOTDIR
	}

	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}

	root, err := os.OpenRoot(real)
	if err != nil {
		return nil, err
	}

	if at, err := root.Stat("."); err != nil || !os.SameFile(at, info) {
		return nil, errors.Join(&fs.PathError{Op: "open", Path: path, Err: errMoved}, root.Close())
	}

	return root, nil
}

// sameDir reports whether two open directories are the same directory. It returns false for a nil root.
func sameDir(a, b *os.Root) bool {
	if a == nil || b == nil {
		return false
	}

	one, err := a.Stat(".")
	other, failed := b.Stat(".")
	return err == nil && failed == nil && os.SameFile(one, other)
}

// openDirIfAny returns nil if the directory does not exist.
func openDirIfAny(path string) (*os.Root, error) {
	root, err := openDir(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return root, err
}

// checkLinkStaysInside returns an error if name is a symlink that leads out of root, or whose target does not
// exist.
func checkLinkStaysInside(root *os.Root, name string) error {
	target, err := root.Readlink(name)
	if err != nil {
		return nil // not a link
	}
	if _, err := root.Stat(name); err != nil {
		return fmt.Errorf("%s is %w: it leads out of the data directory, to %q", name, ErrLink, target)
	}
	return nil
}

// maxNames is the maximum number of names that are read from a directory. etcd creates a few dozen files,
// and in a crash loop one more at each start.
const maxNames = 1 << 18

// names returns the sorted names in a directory that end in one of the suffixes, or all names if no suffix
// is given. It returns nil for a nil root.
func names(root *os.Root, suffixes ...string) (list []string, err error) {
	if root == nil {
		return nil, nil
	}

	dir, err := root.Open(".")
	if err != nil {
		return nil, err
	}
	defer dir.Close()

	other := func(name string) bool {
		return suffixes != nil && !slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(name, s) })
	}

	for len(list) <= maxNames {
		some, err := dir.Readdirnames(1 << 10)
		if errors.Is(err, io.EOF) {
			slices.Sort(list)
			return list, nil
		}
		if err != nil {
			return nil, err
		}
		list = append(list, slices.DeleteFunc(some, other)...)
	}

	return nil, uncheckedf("%q has more than %d files, which is a limit of elastic-etcd", root.Name(), maxNames)
}

var errNotRegular = errors.New("not a regular file")

// openFile opens a regular file for reading. It opens no other type: opening a pipe can
// block, and opening a device can have side effects.
func openFile(root *os.Root, name string) (*os.File, fs.FileInfo, error) {
	if info, err := root.Lstat(name); err != nil {
		return nil, nil, err
	} else if !info.Mode().IsRegular() {
		return nil, nil, errNotRegular
	}

	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}

	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = errNotRegular
	}

	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}

	return f, info, nil
}

// openLinked is like openFile, but for a file of etcd, which an operator may have moved to another disk.
// It follows a symlink under the same conditions as openDir.
func openLinked(root *os.Root, name string) (*os.File, fs.FileInfo, error) {
	if !isLink(root, name) {
		return openFile(root, name)
	}

	real, info, err := resolveLinks(filepath.Join(root.Name(), name))
	if err != nil {
		return nil, nil, err
	}

	dir, err := openDir(filepath.Dir(real))
	if err != nil {
		return nil, nil, err
	}
	defer dir.Close()

	f, at, err := openFile(dir, filepath.Base(real))
	if err == nil && !os.SameFile(at, info) {
		return nil, nil, errors.Join(errMoved, f.Close())
	}

	return f, at, err
}

func isLink(root *os.Root, name string) bool {
	info, err := root.Lstat(name)
	return err == nil && info.Mode().Type() == fs.ModeSymlink
}

// memberDirs holds the open directories of one member. A missing directory is nil.
type memberDirs struct {
	dataDir, walDir string
	data, snap, wal *os.Root
	etcd            joiner.Version // the version of the etcd that will open the data, zero if unknown
	pagesChecked    bool           // see inspectionCache.inspect
}

// openMemberDirs opens the directories of a member. walDir "" means etcd's default.
func openMemberDirs(dataDir, walDir string) (*memberDirs, error) {
	p := &memberDirs{dataDir: dataDir, walDir: walDirOf(dataDir, walDir)}
	var err error
	if p.data, err = openDirIfAny(dataDir); err == nil {
		p.snap, err = openDirIfAny(p.snapDir())
	}

	if err != nil {
		p.close()
		return nil, wrap("data directory", err)
	}

	if p.wal, err = openDirIfAny(p.walDir); err != nil {
		p.close()
		return nil, wrap("WAL directory", err)
	}

	return p, nil
}

func (m *memberDirs) snapDir() string { return filepath.Join(m.dataDir, "member", "snap") }

func (m *memberDirs) close() {
	for _, root := range []*os.Root{m.data, m.snap, m.wal} {
		if root != nil {
			_ = root.Close()
		}
	}
}

// Paths returns the paths that hold a member's files: its directories, each of which may be a symlink to
// another disk, the files in them that are such symlinks, and the fallback copy of the bootstrap record
// next to the data directory.
func Paths(dataDir, walDir string) []string {
	p := memberDirs{dataDir: dataDir, walDir: walDirOf(dataDir, walDir)}
	dirs := []string{dataDir, filepath.Dir(p.snapDir()), p.snapDir(), p.walDir, filepath.Join(fallbackPath(dataDir))}
	return slices.Concat(dirs, followedLinksIn(p.snapDir()), followedLinksIn(p.walDir))
}

// followedLinksIn returns the links in a directory that openLinked follows.
func followedLinksIn(dir string) (paths []string) {
	root, err := openDir(dir)
	if err != nil {
		return nil
	}
	defer root.Close()

	list, _ := names(root)
	for _, name := range list {
		if !isLink(root, name) {
			continue
		}
		if f, _, err := openLinked(root, name); err == nil {
			_ = f.Close()
			paths = append(paths, filepath.Join(dir, name))
		}
	}

	return paths
}

func walDirOf(dataDir, walDir string) string {
	if walDir == "" {
		return filepath.Join(dataDir, "member", "wal")
	}
	return walDir
}

type snapFile struct {
	path string
	raftlog.Snapshot
	version       joiner.Version // of the cluster at the time of the snapshot
	broken        error          // why etcd skips it
	whyUnreadable string         // why this package cannot read the file, although etcd might
}

// snapName is how etcd names a snapshot file: by its term and index.
var snapName = regexp.MustCompile(`^[0-9a-f]{16}-[0-9a-f]{16}\.snap$`)

// snapshots lists the snapshot files, newest first. etcd tries every *.snap. Files whose names do not match
// snapName come last here, because they are an operator's copies, or backups of the database.
func (m *memberDirs) snapshots() ([]string, error) {
	list, err := names(m.snap, ".snap")
	if err != nil {
		return nil, wrap("data directory", err)
	}
	slices.Reverse(list)
	others := filter.Drop(list, snapName.MatchString)
	return append(slices.DeleteFunc(list, func(name string) bool { return !snapName.MatchString(name) }), others...), nil
}

func (m *memberDirs) readSnapshot(name string) (snapFile, error) {
	s := snapFile{path: filepath.Join(m.snapDir(), name)}
	f, info, err := m.openSnap(name)
	switch {
	case errors.Is(err, ErrLink):
		s.whyUnreadable = err.Error()
		return s, nil
	case errors.Is(err, errNotRegular), errors.Is(err, fs.ErrNotExist):
		s.broken = err
		return s, nil
	case err != nil:
		return s, wrap("data directory", err)
	}

	defer f.Close()
	s.Snapshot, s.broken = raftlog.ReadSnapshot(f, info.Size())
	if errors.Is(s.broken, raftlog.ErrTooMuch) {
		s.whyUnreadable = fmt.Sprintf("%q exceeds a limit of elastic-etcd", s.path)
	}

	s.version, _ = parseVersion(s.Store.Version)
	return s, nil
}
