package statedir

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// LastStart records the data directory with which a member's etcd was last started. If the data directory is empty and
// its path is unchanged, the disk was lost. If the path has changed, a wrong setting is more likely. The zero value
// records nothing.
type LastStart struct {
	// IsRecorded reports that this host has started the member before.
	IsRecorded bool
	// Moved is set if etcd would now use another directory, which has no data. It says where the data was.
	Moved *joiner.Moved
	// LongerLog is set if etcd would now use another directory, which has an older copy of the data.
	LongerLog *joiner.LongerLog

	file string
	now  startRecord
}

// startRecord is the stored format. Its paths are absolute.
type startRecord struct {
	DataDir string `json:"data_dir"`
	WALDir  string `json:"wal_dir,omitempty"`
	HadData bool   `json:"had_data"` // otherwise etcd was about to create it, and may have failed

	Log logPlace `json:"log,omitzero"`
}

// ReadLastStart reads a member's record below dir. The member is identified by its unit, or by its peer URLs if unit is "".
// An unreadable record is ignored, because it is only a safeguard.
func ReadLastStart(dir, unit string, p joiner.Policy) LastStart {
	if dir == "" || p.DataDir == "" {
		return LastStart{}
	}

	m := LastStart{
		file: filepath.Join(dir, startsDir, startKey(unit, p.PeerURLs)+".json"),
		now:  startRecord{DataDir: absolute(p.DataDir), WALDir: absolute(p.WALDir)},
	}
	last, _ := atomicfile.ReadJSON[startRecord](m.file)
	if last.DataDir == "" {
		return m
	}

	m.IsRecorded = true

	// Without a unit, the same URLs may serve one short-lived cluster after another.
	unitHadData := last.HadData && unit != ""
	hadData := func() bool { return unitHadData || last.hasData() }
	if !last.sameAs(m.now) && !m.now.hasData() && hadData() {
		m.Moved = &joiner.Moved{DataDir: last.DataDir, WALDir: last.WALDir, File: absolute(m.file)}
	}

	if m.LongerLog = last.longerLog(m.now.wal()); m.LongerLog != nil {
		m.LongerLog.File = absolute(m.file)
	}

	return m
}

// Save records that etcd starts now.
func (m LastStart) Save(hasData bool) error {
	if m.file == "" {
		return nil
	}
	m.now.HadData = hasData
	m.now.Log = placeOf(m.now.wal())
	return atomicfile.WriteJSON(m.file, m.now, publicMode)
}

func startKey(unit string, peerURLs []string) string {
	if unit != "" {
		return unit
	}
	sum := sha256.Sum256([]byte(strings.Join(slices.Sorted(slices.Values(peerURLs)), ",")))
	return fmt.Sprintf("peer-%x", sum[:8])
}

// SameDirs reports whether two policies lead to the same data directory and the same WAL directory.
func SameDirs(a, b joiner.Policy) bool {
	return startRecord{DataDir: a.DataDir, WALDir: a.WALDir}.sameAs(startRecord{DataDir: b.DataDir, WALDir: b.WALDir})
}

func (r startRecord) sameAs(other startRecord) bool {
	sameWAL := func() bool { return r.WALDir == other.WALDir || sameDir(r.wal(), other.wal()) }
	return sameDir(r.DataDir, other.DataDir) && sameWAL()
}

func (r startRecord) wal() string {
	if r.WALDir == "" {
		return filepath.Join(r.DataDir, "member", "wal")
	}
	return r.WALDir
}

// hasData checks only for the WAL, because etcd does not resume from a database without one.
func (r startRecord) hasData() bool { return datadir.HasData("", r.wal()) }

func sameDir(a, b string) bool {
	one, _ := os.Stat(a)
	other, _ := os.Stat(b)
	return a == b || os.SameFile(one, other)
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil && path != "" {
		return abs
	}
	return path
}
