package statedir

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// UploadQueue is a directory with an empty file for each snapshot that maintain has saved, and has left to the service of
// the daily snapshots to upload. The file has the name of the snapshot.
type UploadQueue string

// UploadQueueOf returns the queue for a value of --history-dir.
func UploadQueueOf(setting string) UploadQueue { return UploadQueue(inHistory(setting, "uploads")) }

// Add adds a snapshot by its name.
func (q UploadQueue) Add(name string) error {
	if q == "" {
		return errors.New("this host keeps no history")
	}
	_, err := atomicfile.Write(filepath.Join(string(q), name), nil, publicMode)
	return err
}

// Names returns the snapshots in the order of their names, which begin with their time.
func (q UploadQueue) Names() (names []string) {
	entries, _ := os.ReadDir(string(q)) // the first Add creates the directory
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// Remove succeeds if the queue lacks the snapshot.
func (q UploadQueue) Remove(name string) error {
	return atomicfile.Remove(filepath.Join(string(q), name))
}
