package datadir

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// packageSuffix is the suffix for the archive of the cluster that a distribution's etcd package started on
// installation.
const packageSuffix = ".package-"

// Untouched returns nil if the data provably belongs to a single-member cluster in which nothing was ever
// stored. Otherwise the error says why that is not proven. The proof requires the whole log from its first
// entry, and a database that agrees with it. While etcd is running, the result can become outdated at any
// moment.
func Untouched(dataDir, walDir string) error {
	log, err := completeLog(dataDir, walDir)
	if err != nil {
		return err
	}
	if log.Stored() {
		return errors.New("its log contains client writes or membership changes")
	}
	return nil
}

// completeLog returns the log if it is complete from its first entry, and the database is empty.
func completeLog(dataDir, walDir string) (*raftlog.Log, error) {
	p, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return nil, err
	}
	defer p.close()

	segments, err := p.segments()
	if err != nil {
		return nil, err
	}

	if err := p.checkDatabaseEmpty(); err != nil {
		return nil, err
	}

	i := &inspection{dirs: p}
	i.db.version = joiner.Version{Major: 3, Minor: 5} // the rules of 3.5 tolerate a record that etcd is still writing
	if err := i.readLog(segments); err != nil {
		return nil, err
	}

	if _, err := i.log.OpenAt(i.loadedSnapshot); err != nil || !i.log.Whole() || i.log.First() != 0 || p.hasOtherLog() {
		return nil, errors.New("its log does not show its whole history")
	}

	return i.log, nil
}

// checkDatabaseEmpty returns an error if the database contains, or ever contained, client data.
func (m *memberDirs) checkDatabaseEmpty() error {
	f, info, err := m.openSnap("db")
	if err != nil {
		return wrap("data directory", err)
	}
	defer f.Close()

	file, err := bolt.OpenCut(f, info.Size(), maxBackend)
	if err != nil {
		return fmt.Errorf("its database cannot be read: %w", err)
	}

	for _, b := range []struct{ bucket, holds string }{
		{"key", "keys"}, {"lease", "leases"}, {"authUsers", "users"}, {"authRoles", "roles"}, {"members_removed", "former members"},
	} {
		switch last, err := file.LastKey(b.bucket); {
		case err != nil:
			return fmt.Errorf("its database cannot be read: %w", err)
		case last != nil:
			return errors.New("it has " + b.holds)
		}
	}

	if revision, err := revisionOf(file); err != nil || revision > 1 {
		return errors.New("it has had keys")
	}

	return nil
}

// ArchiveUntouched is like Archive, but only for data that Untouched accepts, which it checks after making
// sure that etcd is not running. member/ becomes member.package-<UTC time>.
func ArchiveUntouched(dataDir, walDir string, now time.Time) ([]string, error) {
	_, dirs, err := readIfStopped(dataDir, walDir)
	if err != nil {
		return nil, err
	}
	if err := Untouched(dataDir, walDir); err != nil {
		return nil, fmt.Errorf("archive %q: %w", dataDir, err)
	}
	moves, err := planRenames(dirs, packageSuffix+now.UTC().Format(stampFormat))
	if err != nil {
		return nil, err
	}
	return moveAll(moves)
}

// unformedSuffix is the suffix for the archive of a cluster whose bootstrap never completed.
const unformedSuffix = ".unformed-"

// hasOnlyInitialEntries reports whether the log provably is that of an initial member that has never heard from a leader.
//
// An initial member begins its log with one entry of term 1 for each initial member. The first leader has
// a later term, and immediately appends an entry. While etcd is running, the result can become outdated at
// any moment.
func hasOnlyInitialEntries(dataDir, walDir string) bool {
	log, err := completeLog(dataDir, walDir)
	return err == nil && log.Last() > 0 && !log.Led()
}

// ErrFormed is the error of ArchiveUnformed for data that a cluster may depend on.
var ErrFormed = errors.New("its cluster may have had a leader")

// ArchiveUnformed is like Archive, but only for data that is joiner.Disk.Unformed, which it checks after making sure
// that etcd is not running. member/ becomes member.unformed-<UTC time>. The InitialMemberFiles are removed, so that
// this host can bootstrap again. They are removed before the rename, which is safe because they have no
// effect while a WAL exists.
func ArchiveUnformed(dataDir, walDir string, now time.Time) ([]string, error) {
	d, dirs, err := readIfStopped(dataDir, walDir)
	if err != nil {
		return nil, err
	}

	if !d.Unformed {
		return nil, fmt.Errorf("archive %q: %w", dataDir, ErrFormed)
	}

	moves, err := planRenames(dirs, unformedSuffix+now.UTC().Format(stampFormat))
	if err != nil {
		return nil, err
	}

	for _, path := range InitialMemberFiles(dataDir) {
		if err := atomicfile.Remove(path); err != nil {
			return nil, wrap("archive", err)
		}
	}

	return moveAll(moves)
}

// InitialMemberFiles returns the paths of the bootstrap record and its fallback copy. These files prevent a host
// from taking part in a bootstrap twice.
func InitialMemberFiles(dataDir string) []string {
	paths := []string{filepath.Join(dataDir, recordFile)}
	if dir, name := fallbackPath(dataDir); dir != "" {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}
