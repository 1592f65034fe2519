package datadir

import (
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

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
func (p *memberDirs) departure(d joiner.Disk) *joiner.Departure {
	if p.data == nil || d.MemberID == 0 {
		return nil
	}
	b, err := readFile(p.data, filepath.Join("member", departureFile))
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
		a.Count, a.Paths = max(a.Count, len(paths)), append(a.Paths, paths...)
	}
	for _, path := range a.Paths {
		a.Size += int64(diskUsage(path))
	}
	return a
}
