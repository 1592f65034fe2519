package statedir

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

const (
	// DefaultHistoryDir is the default of --history-dir. Only root can write there.
	DefaultHistoryDir = Dir + "/history"
	// NoHistory is the value of --history-dir that disables the history.
	NoHistory = "no"
)

// The entries of the history directory, other than the records of decisions.
const (
	startsDir   = "starts"
	hashesDir   = "hashes"
	samplesDir  = "vitals"
	keysDir     = "keys"
	frequentDir = "frequent"
	healedDir   = "healed"
	consentFile = "defrag-consent"
)

// HistoryDir returns the directory that a value of --history-dir selects, or "" if no history is kept.
// Users other than root keep none by default, because the home directory of an etcd user is often
// its data directory.
func HistoryDir(setting string) string {
	defaultForNonRoot := setting == DefaultHistoryDir && os.Geteuid() != 0
	if setting == NoHistory || defaultForNonRoot {
		return ""
	}
	return setting
}

// SnapshotSavedFile returns the empty file which records that this host has saved a snapshot in its directory, or "" if
// the host keeps no history.
func SnapshotSavedFile(setting string) string { return inHistory(setting, "snapshot-saved") }

// inHistory returns the path of an entry for a value of --history-dir, or "" if no history is kept.
func inHistory(setting, entry string) string {
	if dir := HistoryDir(setting); dir != "" {
		return filepath.Join(dir, entry)
	}
	return ""
}

// recordOfDataDir returns the path of a record about one data directory, or "" if no history is kept.
func recordOfDataDir(setting, kind, dataDir string) string {
	if dataDir == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(absolute(dataDir)))
	return inHistory(setting, filepath.Join(startsDir, fmt.Sprintf("%s-%x.json", kind, sum[:8])))
}

// SamplesDir returns the directory of the health samples for a value of --history-dir, or "" if no history is kept.
func SamplesDir(setting string) string { return inHistory(setting, samplesDir) }

// KeysDir is like SamplesDir, for the copy of elastic-etcd's own keys.
func KeysDir(setting string) string { return inHistory(setting, keysDir) }

// FrequentDir is like SamplesDir, for what the timer of the frequent snapshots keeps between its runs.
func FrequentDir(setting string) string { return inHistory(setting, frequentDir) }

// HealedDir is like SamplesDir, for what this host has fixed by itself.
func HealedDir(setting string) string { return inHistory(setting, healedDir) }

// RecordConsentRequest stores the text with which a defragmentation asks for the operator's consent. The parameter
// setting is the value of --history-dir. It reports whether the text differs from that of the last request. On a host
// that cannot store the text, it reports a change every time.
func RecordConsentRequest(setting, text string) (changed bool) {
	dir := HistoryDir(setting)
	if dir == "" {
		return true
	}
	changed, err := atomicfile.Write(filepath.Join(dir, consentFile), []byte(text+"\n"), privateMode)
	return changed || err != nil
}
