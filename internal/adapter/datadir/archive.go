package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// maxArchives is the number of archives that a host may make within archiveWindow before an operator must look at it,
// since each can take gigabytes. Older ones are limited only by the room that a new member needs beside them.
//
// Archives of unused data, whose member never took part in a cluster, are counted separately: false answers from another
// host can cause such archives, and they must not prevent real data from being archived. Archives of members that left at
// a power-off are limited only by the free space, because they occur on hosts that a cloud creates and destroys, where
// nobody logs in to clean up.
const maxArchives = 3

const archiveWindow = 30 * 24 * time.Hour

var errTooManyArchives = errors.New("the host has reached its limit of archives")

// Archive renames the data of a removed member, or data that an operator has abandoned, so that the host
// can start as a new member. It deletes nothing.
//
// member/ becomes member.removed-<UTC time>, member.left-<UTC time> if its member left at a power-off, or
// member.unused-<UTC time> if it never took part in a cluster. A separate WAL directory is renamed in the
// same way. Each archive stays in the same parent directory, since a data directory may be a mount point.
// Archive renames both directories or neither, and returns the paths of the new archives that exist when it
// returns. It refuses to make more than maxArchives. After a crash, another call completes the work.
// A rename needs no free space. What follows it does: see Shortage and Room.
//
// A WAL directory that is a mount point cannot be renamed, so Archive refuses it. etcd 3 cannot use one
// either: it deletes and renames the WAL directory when it creates a WAL. It would also delete an archive
// inside that directory.
func Archive(dataDir, walDir string, now time.Time) ([]string, error) {
	d, dirs, err := readIfStopped(dataDir, walDir)
	if err != nil {
		return nil, err
	}

	suffix := suffixOf(d)
	if err := checkCanArchive(dirs, suffix, now); err != nil {
		return nil, err
	}

	moves, err := planRenames(dirs, suffix+now.UTC().Format(stampFormat))
	if err != nil {
		return nil, err
	}

	if err := MarkSpent(dataDir); err != nil {
		return nil, err
	}

	return moveAll(moves)
}

// readIfStopped reads the data and lists its directories. It fails if an etcd is running on them.
func readIfStopped(dataDir, walDir string) (d joiner.Disk, dirs []string, err error) {
	if d, err = Read(dataDir, walDir); err != nil {
		return d, nil, wrap("archive", err)
	}
	if d.Running {
		return d, nil, fmt.Errorf("archive %q: %w", dataDir, ErrRunning)
	}
	dirs, err = dirsToArchive(dataDir, walDir)
	return d, dirs, err
}

// ErrRunning is the error for data that a running etcd is using.
var ErrRunning = errors.New("a running etcd uses it")

// The name of an archive contains the time at which it was made.
const (
	removedSuffix = ".removed-"
	leftSuffix    = ".left-"
	unusedSuffix  = ".unused-"
	stampFormat   = "20060102T150405Z"
)

func suffixOf(d joiner.Disk) string {
	switch {
	case d.Departure != nil:
		return leftSuffix
	case d.Unused:
		return unusedSuffix
	}
	return removedSuffix
}

// dirsToArchive lists the existing directories that must be archived, member/ first. In that order, a
// crash between the two renames leaves a WAL without member/, which the next run recognizes as data and
// archives. The opposite order would leave data that looks damaged.
func dirsToArchive(dataDir, walDir string) ([]string, error) {
	dirs, err := memberPaths(dataDir, walDir)
	if err != nil {
		return nil, err
	}

	var there []string
	for _, dir := range dirs {
		switch is, err := hasDirEntry(dir); {
		case err != nil:
			return nil, wrap("archive", err)
		case is:
			there = append(there, dir)
		}
	}

	return there, nil
}

// memberPaths returns the directories that hold a member's data: member/, and a separate WAL directory.
func memberPaths(dataDir, walDir string) ([]string, error) {
	member := filepath.Join(dataDir, "member")
	walParent := filepath.Dir(filepath.Clean(walDir)) // a symlink inside member/ moves with it
	if walDir == "" || containsResolved(member, walDir) || containsResolved(member, walParent) {
		return []string{member}, nil
	}
	if containsResolved(walDir, dataDir) {
		return nil, fmt.Errorf("archive %q: it contains the data directory %q", walDir, dataDir)
	}
	return []string{member, filepath.Clean(walDir)}, nil
}

// hasDirEntry reports whether the path exists. It does not follow links. Unlike fspath.Exists, it opens the parent with
// the checks of openDir, and returns errors.
func hasDirEntry(path string) (bool, error) {
	parent, err := openDirIfAny(filepath.Dir(path))
	if parent == nil {
		return false, err
	}
	defer parent.Close()
	_, err = parent.Lstat(filepath.Base(path))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// containsResolved reports whether path is dir or below it, after resolving the symbolic links in both.
func containsResolved(dir, path string) bool {
	rel, err := filepath.Rel(resolvePath(dir), resolvePath(path))
	return err == nil && rel != ".." && !strings.HasPrefix(rel, "../")
}

// resolvePath returns the absolute path, without links if the path exists.
func resolvePath(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		path = abs
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

func checkArchiveLimit(dir, suffix string, now time.Time) error {
	recent := archivesWithSuffix(dir, suffix, now.Add(-archiveWindow))
	if len(recent) < maxArchives || suffix == leftSuffix {
		return nil
	}

	for i, path := range recent {
		recent[i] = filepath.Base(path)
	}
	return fmt.Errorf("archive %q: %w: there are %d archives from the last 30 days: %s",
		dir, errTooManyArchives, len(recent), strings.Join(recent, ", "))
}

// HasTooManyArchives reports whether Archive would refuse the data of a member because of the recent archives.
func HasTooManyArchives(dataDir string) bool {
	return checkArchiveLimit(filepath.Join(dataDir, "member"), removedSuffix, time.Now()) != nil
}

// archives returns nil if the directory cannot be listed.
func archives(dir, suffix string) []string {
	parent, err := openDir(filepath.Dir(dir))
	if err != nil {
		return nil
	}
	defer parent.Close()
	list, _ := names(parent)
	return slices.DeleteFunc(list, func(name string) bool { return !strings.HasPrefix(name, filepath.Base(dir)+suffix) })
}

// maxListed is the maximum number of archives that are reported.
const maxListed = 16

// archivesOf returns the archives of a data directory and its WAL directory, which it recognizes by the
// names that Archive gives them. It skips archives of unused data, and directories that cannot be listed.
func archivesOf(dataDir, walDir string) []string {
	dirs, _ := memberPaths(dataDir, walDir)
	var paths []string
	for _, dir := range dirs {
		paths = append(paths, archivesSince(dir, time.Time{})...)
	}
	slices.Sort(paths)
	return paths[:min(len(paths), maxListed)]
}

// archivesSince returns the archives of a directory that were made since the given time, newest last. Of
// the archives from power-offs, which may be numerous, it returns only the newest.
func archivesSince(dir string, since time.Time) []string {
	left := archivesWithSuffix(dir, leftSuffix, since)
	paths := append(archivesWithSuffix(dir, removedSuffix, since), left[max(0, len(left)-1):]...)
	stamp := func(path string) string { return path[len(path)-len(stampFormat):] }
	slices.SortStableFunc(paths, func(a, b string) int { return strings.Compare(stamp(a), stamp(b)) })
	return paths
}

// archivesWithSuffix returns the archives of a directory that have the given suffix and were made since
// the given time, newest last.
func archivesWithSuffix(dir, suffix string, since time.Time) (paths []string) {
	for _, name := range archives(dir, suffix) {
		stamp := strings.TrimPrefix(name, filepath.Base(dir)+suffix)
		if at, err := time.Parse(stampFormat, stamp); err == nil && at.Format(stampFormat) == stamp && !at.Before(since) {
			paths = append(paths, filepath.Join(filepath.Dir(dir), name))
		}
	}
	return paths
}

// LastArchive describes the newest archive of this data directory that was made since the given time. The
// result has the member and cluster IDs, and the recovery marker if the data came from a restore. It returns
// a zero Disk if there is no such archive.
func LastArchive(dataDir, walDir string, since time.Time) (d joiner.Disk) {
	_, p := openLastArchive(dataDir, walDir, since)
	if p == nil {
		return d
	}
	defer p.close()

	segments, _ := p.segments()
	d, _ = p.readWAL(segments)
	d.Restored, d.Restore = readRestoreMarkerIn(p.data, restoredFile)
	return d
}

// LastArchiveDir returns the former directory member/ of the archive that LastArchive describes, or "", and when etcd
// last wrote to its log, or zero.
func LastArchiveDir(dataDir, walDir string, since time.Time) (member string, written time.Time) {
	member, p := openLastArchive(dataDir, walDir, since)
	if p == nil {
		return "", written
	}
	defer p.close()

	segments, _ := p.segments()
	return member, p.lastWriteTime(segments)
}

// openLastArchive returns nil if there is no archive since the given time.
func openLastArchive(dataDir, walDir string, since time.Time) (member string, _ *memberDirs) {
	dirs, _ := memberPaths(dataDir, walDir)
	var newest []string // member/, and a separate WAL directory
	for _, dir := range dirs {
		paths := archivesSince(dir, since)
		if len(paths) == 0 {
			return "", nil
		}
		newest = append(newest, paths[len(paths)-1])
	}

	if len(newest) == 0 {
		return "", nil
	}

	p := &memberDirs{walDir: newest[len(newest)-1]}
	if len(newest) == 1 {
		below, err := filepath.Rel(dirs[0], walDirOf(dataDir, walDir))
		if err != nil {
			return "", nil
		}
		p.walDir = filepath.Join(newest[0], below)
	}

	p.data, _ = openDirIfAny(newest[0])
	p.wal, _ = openDirIfAny(p.walDir)
	return newest[0], p
}

// checkCanArchive returns an error if these directories cannot be archived now.
func checkCanArchive(dirs []string, suffix string, now time.Time) error {
	for _, dir := range dirs {
		if err := checkArchiveLimit(dir, suffix, now); err != nil {
			return err
		}
		if err := checkMovable(dir); err != nil {
			return fmt.Errorf("archive %q: %w", dir, err)
		}
	}
	return nil
}

var errMountPoint = errors.New("it is a mount point, which cannot be renamed")

// These limit the directory walk. etcd has two levels of directories and a few hundred files.
const (
	maxCounted = 1 << 16
	maxLevels  = 8
)

// diskUsage returns the disk space of all files below dir, in bytes. It skips what it
// cannot read.
func diskUsage(dir string) (sum uint64) {
	root, err := openDir(dir)
	if err != nil {
		return 0
	}
	defer root.Close()

	counted := 0
	_ = fs.WalkDir(root.FS(), ".", func(path string, e fs.DirEntry, err error) error {
		counted++
		if counted > maxCounted {
			return fs.SkipAll
		}

		if err != nil {
			return nil
		}

		if e.IsDir() && strings.Count(path, "/") >= maxLevels {
			return fs.SkipDir
		}

		if info, err := e.Info(); err == nil && info.Mode().IsRegular() {
			sum += allocated(info)
		}

		return nil
	})

	return sum
}

type move struct{ from, to string }

// planRenames plans the renames that append suffix to each directory. It fails if a new name already exists.
func planRenames(dirs []string, suffix string) ([]move, error) {
	var moves []move
	for _, dir := range dirs {
		m := move{dir, dir + suffix}
		if is, _ := hasDirEntry(m.to); is {
			return nil, fmt.Errorf("archive %q: %q exists", dir, m.to)
		}
		moves = append(moves, m)
	}
	return moves, nil
}

// moveAll does all moves or none. It returns the new names that exist afterwards.
func moveAll(moves []move) ([]string, error) {
	for i, m := range moves {
		err := m.do()
		if err == nil {
			continue
		}
		if failed := undo(moves[:i+1]); failed != nil {
			err = fmt.Errorf("%w; moving back failed too: %w", err, failed)
		}
		return existingTargets(moves), err
	}
	return existingTargets(moves), nil
}

// undo reverts the moves, the last one first. It stops at the first failure, because member/ without its
// WAL would look like damaged data.
func undo(moves []move) error {
	for _, m := range slices.Backward(moves) {
		err := move{m.to, m.from}.do()
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func existingTargets(moves []move) []string {
	var there []string
	for _, m := range moves {
		if is, _ := hasDirEntry(m.to); is {
			there = append(there, m.to)
		}
	}
	return there
}

// do renames the directory and syncs its parent.
func (m move) do() error {
	parent, err := openDir(filepath.Dir(m.from))
	if err != nil {
		return wrap("archive", err)
	}
	defer parent.Close()

	err = parent.Rename(filepath.Base(m.from), filepath.Base(m.to))
	if errors.Is(err, syscall.EBUSY) || errors.Is(err, syscall.EXDEV) {
		return fmt.Errorf("archive: %w: %w", err, errMountPoint)
	}

	if err != nil {
		return wrap("archive", err)
	}

	return wrap("archive", syncDir(parent, "."))
}

// departureFile is the file in member/ that records that the member left its cluster. Because it is in
// member/, it is archived with the data, and never describes a member that this host becomes later.
const departureFile = "elastic-etcd-left.json"

// RecordDeparture records that this host's member has left its cluster at a power-off. Call it only after
// the cluster has confirmed the removal. c may describe the cluster before or after the removal. etcd may
// still be running.
func RecordDeparture(dataDir string, c joiner.Cluster, member joiner.ID, now time.Time) error {
	b, err := json.Marshal(c.DepartureOf(member, now))
	if err != nil {
		return wrap("record the departure", err)
	}
	return withLock(filepath.Join(dataDir, "member"), "record the departure", func(root *os.Root) error {
		return writeFile(root, departureFile, append(b, '\n'))
	})
}

// departure returns the departure record that belongs to the data d, or nil. An unreadable record is
// treated as missing, which callers must handle anyway, because a power cut may leave no record.
func (m *memberDirs) departure(d joiner.Disk) *joiner.Departure {
	if m.data == nil || d.MemberID == 0 {
		return nil
	}
	b, err := readFile(m.data, filepath.Join("member", departureFile))
	var r joiner.Departure
	if err != nil || json.Unmarshal(b, &r) != nil {
		return nil
	}
	if r.Cluster != d.ClusterID || r.Member != d.MemberID || len(r.Voters) == 0 {
		return nil
	}
	return &r
}

// LeftArchives describes the archives of members that left at a power-off.
type LeftArchives struct {
	Count int      // of members
	Paths []string // of their directories member/, and of their separate WAL dirs
	Size  int64    // bytes
}

// ReadLeftArchives describes the archives of members that left at a power-off. It skips what it cannot
// read.
func ReadLeftArchives(dataDir, walDir string) (a LeftArchives) {
	dirs, _ := memberPaths(dataDir, walDir)
	for _, dir := range dirs {
		paths := archivesWithSuffix(dir, leftSuffix, time.Time{})
		a.Count = max(a.Count, len(paths))
		a.Paths = append(a.Paths, paths...)
	}
	for _, path := range a.Paths {
		a.Size += int64(diskUsage(path))
	}
	return a
}
