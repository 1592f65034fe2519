package scenario

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// DataDamager damages the data directory of a host in various ways.
type DataDamager struct {
	T             *testing.T
	Lab           *cluster.Lab
	Host          *cluster.Host
	SnapshotCount string // --snapshot-count
	Old           string // a copy of the data from an early point
}

// Files returns the sorted files in the data directory that match a pattern. At least one must match, unless
// the pattern is DatabaseFile, because etcd 2.3 has no database.
func (d *DataDamager) Files(pattern string) []string {
	d.T.Helper()
	list, err := filepath.Glob(filepath.Join(d.Host.DataDir, pattern))
	missing := len(list) == 0 && pattern != DatabaseFile
	if err != nil || missing {
		d.T.Fatalf("files %s: %q, %v", pattern, list, err)
	}
	return list
}

// Overwrite writes content into each file at this offset.
func (d *DataDamager) Overwrite(files []string, at int64, content []byte) {
	d.Each(files, func(file string) error {
		f, err := os.OpenFile(file, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteAt(content, at)
		return errors.Join(err, f.Close())
	})
}

// Each calls do for each file, and fails the test on an error.
func (d *DataDamager) Each(files []string, do func(string) error) {
	d.T.Helper()
	for _, file := range files {
		if err := do(file); err != nil {
			d.T.Fatal(err)
		}
	}
}

// Patterns for DataDamager.Files, relative to the data directory.
const (
	WALSegments  = "member/wal/*.wal"
	SnapFiles    = "member/snap/*.snap"
	DatabaseFile = "member/snap/db"
)

// Repair runs "elastic-etcd repair" for a host, and waits for the result.
func (s *Scenario) Repair(h *cluster.Host, more ...string) cluster.Result {
	s.Helper()
	return s.Command("repair", h, more...).Wait()
}

// WantFilesKept checks that f does not add, move or delete a file in the host's data directory.
func (s *Scenario) WantFilesKept(h *cluster.Host, f func()) {
	s.Helper()
	before := s.DataPaths(h)
	f()
	if after := s.DataPaths(h); !slices.Equal(before, after) {
		s.Fatalf("the files in the data dir changed from %q to %q", before, after)
	}
}

// DataPaths returns the paths of all files and directories in the host's data directory.
func (s *Scenario) DataPaths(h *cluster.Host) (list []string) {
	s.Helper()
	err := filepath.Walk(h.DataDir, func(path string, _ os.FileInfo, err error) error {
		list = append(list, path)
		return err
	})
	if err != nil {
		s.Fatal(err)
	}
	return list
}

// Archives returns the directories into which elastic-etcd has moved earlier data of the host.
func (s *Scenario) Archives(h *cluster.Host) []string {
	s.Helper()
	list, err := filepath.Glob(filepath.Join(h.DataDir, "member.removed-*"))
	if err != nil {
		s.Fatal(err)
	}
	return list
}
