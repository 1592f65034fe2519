package statedir

import (
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// SnapshotAttempts counts how often maintain has started a snapshot for one purpose. It is a stored format.
type SnapshotAttempts struct {
	Purpose string `json:"purpose"` // a digest
	Count   int    `json:"count"`
}

// AttemptsFile is the path of a SnapshotAttempts record. It is empty on a host without a history.
type AttemptsFile string

// AttemptsFileOf returns the record for a value of --history-dir.
func AttemptsFileOf(setting string) AttemptsFile {
	dir := HistoryDir(setting)
	if dir == "" {
		return ""
	}
	return AttemptsFile(filepath.Join(dir, startsDir, "snapshot-attempts.json"))
}

// Count returns the attempts for a purpose. A record that cannot be read has none.
func (f AttemptsFile) Count(purpose string) int {
	a, _ := atomicfile.ReadJSON[SnapshotAttempts](string(f))
	if a.Purpose != purpose {
		return 0
	}
	return a.Count
}

// Add records an attempt, and forgets those for another purpose.
func (f AttemptsFile) Add(purpose string) error {
	if f == "" {
		return nil
	}
	return atomicfile.WriteJSON(string(f), SnapshotAttempts{purpose, f.Count(purpose) + 1}, publicMode)
}
