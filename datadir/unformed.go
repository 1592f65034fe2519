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

// unformedSuffix names the archive of a cluster that never formed.
const unformedSuffix = ".unformed-"

// Unformed returns nil if the data is proven to be that of a founder that never heard of a leader,
// and otherwise what speaks against it. Such a member has acknowledged nothing, so no cluster can
// miss its data.
//
// A founder begins its log with one entry of term 1 for each founder. The first leader has a later
// term, and appends an entry at once. While an etcd runs, the answer may be outdated at once.
func Unformed(dataDir, walDir string) error {
	d, err := Read(dataDir, walDir)
	if err != nil {
		return err
	}
	if d.State != joiner.DiskData || d.Restored || !slices.ContainsFunc(d.Members, func(m joiner.Member) bool { return m.ID == d.MemberID }) {
		return errors.New("it is not the data of a founder")
	}
	log, err := wholeHistory(dataDir, walDir)
	if err != nil {
		return err
	}
	if log.Led() {
		return errors.New("its cluster has had a leader")
	}
	return nil
}

// ArchiveUnformed is Archive for data that Unformed accepts, which it checks once no etcd runs.
// member/ becomes member.unformed-<UTC time>. This host may found again afterwards, because the
// FounderFiles are removed. They go first: beside a WAL they mean nothing.
func ArchiveUnformed(dataDir, walDir string, now time.Time) ([]string, error) {
	_, dirs, err := idle(dataDir, walDir)
	if err != nil {
		return nil, err
	}
	if err := Unformed(dataDir, walDir); err != nil {
		return nil, fmt.Errorf("archive %q: %w", dataDir, err)
	}
	moves, err := aside(dirs, unformedSuffix+now.UTC().Format(stampFormat))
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

// FounderFiles returns the paths of the founder record and of the founder mark, which keep a host
// that has founded from founding again.
func FounderFiles(dataDir string) []string {
	paths := []string{filepath.Join(dataDir, recordFile)}
	if dir, name := founderFile(dataDir); dir != "" {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}
