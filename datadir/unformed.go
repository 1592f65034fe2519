package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// unformedSuffix is the suffix for the archive of a cluster whose bootstrap never completed.
const unformedSuffix = ".unformed-"

// Unformed returns nil if the data provably belongs to an initial member that has never heard from a
// leader. Otherwise the error says why that is not proven. Such a member has acknowledged nothing, so no
// cluster depends on its data.
//
// An initial member begins its log with one entry of term 1 for each initial member. The first leader has
// a later term, and immediately appends an entry. While etcd is running, the result can become outdated at
// any moment.
func Unformed(dataDir, walDir string) error {
	d, err := Read(dataDir, walDir)
	if err != nil {
		return err
	}
	if d.State != joiner.DiskData || d.Restored || !slices.ContainsFunc(d.Members, func(m joiner.Member) bool { return m.ID == d.MemberID }) {
		return errors.New("it is not the data of an initial member")
	}
	log, err := completeLog(dataDir, walDir)
	if err != nil {
		return err
	}
	if log.Led() {
		return errors.New("its cluster has had a leader")
	}
	return nil
}

// ArchiveUnformed is like Archive, but only for data that Unformed accepts, which it checks after making sure
// that etcd is not running. member/ becomes member.unformed-<UTC time>. The FounderFiles are removed, so that
// this host can bootstrap again. They are removed before the rename, which is safe because they have no
// effect while a WAL exists.
func ArchiveUnformed(dataDir, walDir string, now time.Time) ([]string, error) {
	_, dirs, err := readIfStopped(dataDir, walDir)
	if err != nil {
		return nil, err
	}
	if err := Unformed(dataDir, walDir); err != nil {
		return nil, fmt.Errorf("archive %q: %w", dataDir, err)
	}
	moves, err := planRenames(dirs, unformedSuffix+now.UTC().Format(stampFormat))
	if err != nil {
		return nil, err
	}
	for _, path := range FounderFiles(dataDir) {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, wrap("archive", err)
		}
	}
	return moveAll(moves)
}

// FounderFiles returns the paths of the bootstrap record and its fallback copy. These files prevent a host
// from taking part in a bootstrap twice.
func FounderFiles(dataDir string) []string {
	paths := []string{filepath.Join(dataDir, recordFile)}
	if dir, name := fallbackPath(dataDir); dir != "" {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}
