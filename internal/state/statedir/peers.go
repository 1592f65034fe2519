package statedir

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// peers is the stored format of a PeersFile.
type peers struct {
	Listed   []string `json:"listed"`
	Unlisted []string `json:"unlisted"`
}

// PeersFile is the path of a record of the peer URLs that the host's list of members lacks. The zero value stores nothing.
type PeersFile string

// PeersFileOf returns the record for a data dir, and for a value of --history-dir.
func PeersFileOf(setting, dataDir string) PeersFile {
	dir := HistoryDir(setting)
	if dir == "" || dataDir == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(absolute(dataDir)))
	return PeersFile(filepath.Join(dir, startsDir, fmt.Sprintf("peers-%x.json", sum[:8])))
}

// Read returns nil if the record was saved for another list, because a new list may mean another cluster.
func (f PeersFile) Read(listed []string) []string {
	p, err := atomicfile.ReadJSON[peers](string(f))
	if err != nil || !slices.Equal(p.Listed, listed) {
		return nil
	}
	return p.Unlisted
}

// Save writes the record, or removes it if the list lacks nothing.
func (f PeersFile) Save(listed, unlisted []string) error {
	if f == "" {
		return nil
	}
	if len(unlisted) == 0 {
		return atomicfile.Remove(string(f))
	}
	return atomicfile.WriteJSON(string(f), peers{listed, unlisted}, publicMode)
}
