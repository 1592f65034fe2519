package datadir

import (
	"os"

	"github.com/sttts/elastic-etcd/joiner"
)

// CompareLogs compares two WAL directories: former, which the caller has opened, and walDir. It reports whether
// both belong to the same member and cluster and former has the longer log, and if so, whether an etcd runs on
// former. The log of a running etcd counts as longer, because it still grows. A log that cannot be read is no
// evidence, so both results are false then.
func CompareLogs(former *os.Root, walDir string) (isLonger, running bool) {
	root, err := openDir(walDir)
	if err != nil {
		return false, false
	}
	defer root.Close()

	if sameDir(former, root) {
		return false, false
	}

	before := &memberDirs{wal: former}
	now := &memberDirs{wal: root}
	a, b := before.logOwner(), now.logOwner()
	isSameMember := a.State == joiner.DiskData && a.MemberID == b.MemberID && a.ClusterID == b.ClusterID
	switch {
	case !isSameMember, b.Running:
		return false, false
	case a.Running:
		return true, true
	}

	formerLast, _ := before.lastEntry()
	last, known := now.lastEntry()
	return known && formerLast > last, false
}

// logOwner returns the member and the cluster of the WAL, and whether an etcd has it open.
func (m *memberDirs) logOwner() joiner.Disk {
	segments, _ := m.segments()
	d, _ := m.readWAL(segments)
	return d
}

// lastEntry returns the index of the last entry in the WAL.
func (m *memberDirs) lastEntry() (index uint64, known bool) {
	segments, _ := m.segments()
	i := &inspection{dirs: m}
	if err := i.readLog(segments); err != nil {
		return 0, false
	}
	return i.log.Last(), true
}
