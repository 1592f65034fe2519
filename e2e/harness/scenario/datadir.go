package scenario

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// DataDamager is a host whose data is damaged repeatedly.
type DataDamager struct {
	T             *testing.T
	Lab           *cluster.Lab
	Host          *cluster.Host
	SnapshotCount string // --snapshot-count
	Old           string // a copy of the data from an early point
}

// Files returns the files that match a pattern, sorted. An etcd 2.3 has no database.
func (d *DataDamager) Files(pattern string) []string {
	d.T.Helper()
	list, err := filepath.Glob(filepath.Join(d.Host.DataDir, pattern))
	if err != nil || len(list) == 0 && pattern != DatabaseFile {
		d.T.Fatalf("files %s: %q, %v", pattern, list, err)
	}
	return list
}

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

func (d *DataDamager) Each(files []string, do func(string) error) {
	d.T.Helper()
	for _, file := range files {
		if err := do(file); err != nil {
			d.T.Fatal(err)
		}
	}
}

const (
	WALSegments  = "member/wal/*.wal"
	SnapFiles    = "member/snap/*.snap"
	DatabaseFile = "member/snap/db"
)

func (s *Scenario) Repair(h *cluster.Host, more ...string) cluster.Result {
	s.Helper()
	return s.Command("repair", h, more...).Wait()
}

// WantFilesKept checks that f moves no file in a data dir.
func (s *Scenario) WantFilesKept(h *cluster.Host, f func()) {
	s.Helper()
	before := s.DataPaths(h)
	f()
	if after := s.DataPaths(h); !slices.Equal(before, after) {
		s.Fatalf("the files in the data dir changed from %q to %q", before, after)
	}
}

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

// Archives returns the archives of a host's data.
func (s *Scenario) Archives(h *cluster.Host) []string {
	s.Helper()
	list, err := filepath.Glob(filepath.Join(h.DataDir, "member.removed-*"))
	if err != nil {
		s.Fatal(err)
	}
	return list
}
