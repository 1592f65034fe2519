package statedir

import (
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/joiner"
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

// SamplesDir returns the directory of the health samples for a value of --history-dir, or "" if no history is kept.
func SamplesDir(setting string) string { return inHistory(setting, samplesDir) }

// KeysDir is like SamplesDir, for the copy of elastic-etcd's own keys.
func KeysDir(setting string) string { return inHistory(setting, keysDir) }

// FrequentDir is like SamplesDir, for what the timer of the frequent snapshots keeps between its runs.
func FrequentDir(setting string) string { return inHistory(setting, frequentDir) }

// HealedDir is like SamplesDir, for what this host has fixed by itself.
func HealedDir(setting string) string { return inHistory(setting, healedDir) }

// Comparisons is the directory that records, for each cluster, the last comparison of the members' data hashes. The
// zero value stores nothing.
type Comparisons string

// ComparisonsOf returns the directory for a value of --history-dir.
func ComparisonsOf(setting string) Comparisons { return Comparisons(inHistory(setting, hashesDir)) }

// Read returns the record of a cluster, or nil if it is missing or cannot be read.
func (c Comparisons) Read(cluster joiner.ID) []byte {
	if c == "" {
		return nil
	}
	record, err := boundedfile.Read(c.file(cluster))
	if err != nil {
		return nil
	}
	return record
}

// Save replaces the record of a cluster.
func (c Comparisons) Save(cluster joiner.ID, record []byte) error {
	if c == "" {
		return nil
	}
	_, err := atomicfile.Write(c.file(cluster), record, publicMode)
	return err
}

// HasDiverged reports whether a quorum contradicted the keys of this host's member when they were last compared.
func (c Comparisons) HasDiverged(member joiner.ID) bool {
	_, err := os.Lstat(c.divergedFile(member))
	return c != "" && err == nil
}

// SetDiverged records the result for HasDiverged.
func (c Comparisons) SetDiverged(member joiner.ID, is bool) error {
	switch {
	case c == "":
		return nil
	case !is:
		return atomicfile.Remove(c.divergedFile(member))
	}

	_, err := atomicfile.Write(c.divergedFile(member), nil, publicMode)
	return err
}

func (c Comparisons) divergedFile(member joiner.ID) string {
	return filepath.Join(string(c), member.String()+".diverged")
}

func (c Comparisons) file(cluster joiner.ID) string {
	return filepath.Join(string(c), cluster.String()+".json")
}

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
