package statedir

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/joiner"
)

// LastStart records the data directory with which a member's etcd was last started. If the data directory is empty and
// its path is unchanged, the disk was lost. If the path has changed, a wrong setting is more likely. The zero value
// records nothing.
type LastStart struct {
	// IsRecorded reports that this host has started the member before.
	IsRecorded bool
	// HasSamePaths reports that it did so with today's data directory and WAL directory.
	HasSamePaths bool
	// IsChecked reports that a quorum has confirmed each start since the data was created, or since its hash was last found
	// equal to that of the others.
	IsChecked bool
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
	HadData bool   `json:"had_data"` // false from a start without data until a command sees what etcd has created

	Unconfirmed bool `json:"unconfirmed,omitempty"` // no quorum has answered at that start
	// Checked is LastStart.IsChecked. A start by an earlier release drops it, because that may have had no quorum.
	Checked bool `json:"checked,omitempty"`

	Log logPlace `json:"log,omitzero"`
}

// ReadLastStart reads a member's record below dir. The member is identified by its unit, or by its peer URLs if unit is "".
// An unreadable record is ignored, because it is only a safeguard.
func ReadLastStart(dir, unit string, p joiner.Policy) LastStart {
	if dir == "" || p.DataDir == "" {
		return LastStart{}
	}

	m := LastStart{
		file: startFile(dir, startKey(unit, p.PeerURLs)),
		now:  startRecord{DataDir: absolute(p.DataDir), WALDir: absolute(p.WALDir)},
	}
	last, _ := atomicfile.ReadJSON[startRecord](m.file)
	if last.DataDir == "" {
		return m
	}

	m.IsRecorded, m.HasSamePaths = true, last.sameAs(m.now)
	m.IsChecked = m.HasSamePaths && last.Checked

	// Without a unit, the same URLs may serve one short-lived cluster after another.
	hadData := func() bool { return last.hasData() || (unit != "" && last.hasRun(dir, p.Promotes)) }
	isEmptyElsewhere := !m.HasSamePaths && !m.now.hasData()
	if isEmptyElsewhere && hadData() {
		m.Moved = &joiner.Moved{DataDir: last.DataDir, WALDir: last.WALDir, File: absolute(m.file)}
	}

	if m.LongerLog = last.longerLog(m.now.wal()); m.LongerLog != nil {
		m.LongerLog.File = absolute(m.file)
	}

	return m
}

// Save records that etcd starts now.
func (s LastStart) Save(hasData bool) error {
	if s.file == "" {
		return nil
	}
	s.now.HadData = hasData
	s.now.Checked = !hasData || (s.IsChecked && !s.now.Unconfirmed)
	s.now.Log = placeOf(s.now.wal())
	return atomicfile.WriteJSON(s.file, s.now, publicMode)
}

// WithoutQuorum returns the record for a start that no quorum has confirmed.
func (s LastStart) WithoutQuorum() LastStart {
	s.now.Unconfirmed = true
	return s
}

// File returns where the record is.
func (s LastStart) File() StartFile { return StartFile(s.file) }

// StartFile is the path of a unit's LastStart, for the commands that run between two starts. The zero value stores
// nothing.
type StartFile string

// StartFileOf returns the record of a unit, for a value of --history-dir.
func StartFileOf(setting, unit string) StartFile {
	dir := HistoryDir(setting)
	if dir == "" || unit == "" {
		return ""
	}
	return StartFile(startFile(dir, unit))
}

// DataDir returns the data directory of the last start, or "", and whether etcd is known to have had data there.
func (f StartFile) DataDir() (dir string, hadData bool) {
	last, _ := atomicfile.ReadJSON[startRecord](string(f))
	historyDir := filepath.Dir(filepath.Dir(string(f)))
	return last.DataDir, last.DataDir != "" && last.hasRun(historyDir, true)
}

// WasUnconfirmed reports whether no quorum answered at the last start.
func (f StartFile) WasUnconfirmed() bool {
	last, _ := atomicfile.ReadJSON[startRecord](string(f))
	return last.Unconfirmed
}

// SaveChecked sets LastStart.IsChecked, if a start is recorded.
func (f StartFile) SaveChecked(is bool) error {
	last, _ := atomicfile.ReadJSON[startRecord](string(f))
	if last.DataDir == "" || last.Checked == is {
		return nil
	}

	last.Checked = is
	return atomicfile.WriteJSON(string(f), last, publicMode)
}

// WALDir returns the WAL directory of the last start, or "".
func (f StartFile) WALDir() string {
	last, _ := atomicfile.ReadJSON[startRecord](string(f))
	if last.DataDir == "" {
		return ""
	}
	return last.wal()
}

// SaveCreatedData records that the last start has created its data, if that is so. The start cannot record that itself,
// because etcd may still fail, and the operator must then be free to choose another directory.
func (f StartFile) SaveCreatedData() error {
	last, _ := atomicfile.ReadJSON[startRecord](string(f))
	awaitsData := last.DataDir != "" && !last.HadData
	if !awaitsData || !last.hasData() {
		return nil
	}

	last.HadData = true
	return atomicfile.WriteJSON(string(f), last, publicMode)
}

// SaveRunning records the directories of a running etcd, which may have been started without elastic-etcd, as before an
// adoption. It keeps recorded directories that have data, because a command's flags may name those of another etcd.
func (f StartFile) SaveRunning(dataDir, walDir string) error {
	last, _ := atomicfile.ReadJSON[startRecord](string(f))
	if last.DataDir != "" && last.hasData() {
		return f.SaveCreatedData()
	}

	running := startRecord{DataDir: absolute(dataDir), WALDir: absolute(walDir)}
	return LastStart{file: string(f), now: running}.Save(true)
}

func startFile(dir, key string) string { return filepath.Join(dir, startsDir, key+".json") }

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

// hasRun reports whether etcd has run in the recorded directories, which may be gone now. promotes says whether promote
// runs after each start, and so would have recorded the data.
func (r startRecord) hasRun(historyDir string, promotes bool) bool {
	// A stored record may lack HadData until the second start, but the members are recorded after the first.
	if r.HadData || PeersFileOf(historyDir, r.DataDir).Exists() {
		return true
	}
	return !promotes && r.wasTakenAway()
}

// wasTakenAway reports whether somebody has moved or deleted what the start had prepared for etcd. An etcd that fails
// leaves that in place.
func (r startRecord) wasTakenAway() bool {
	if _, err := os.Stat(r.Log.Dir); r.Log.Dir != "" && os.IsNotExist(err) {
		return true
	}

	d, _ := datadir.Read(r.DataDir, r.WALDir) // a directory that cannot be read shows nothing
	return d.Record != nil && d.Record.Spent
}

// sameDir is also true for equal paths that do not exist.
func sameDir(a, b string) bool { return a == b || fspath.IsSameFile(a, b) }

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil && path != "" {
		return abs
	}
	return path
}
