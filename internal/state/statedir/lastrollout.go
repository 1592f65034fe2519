package statedir

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/flock"
)

// LastRollout is the directory with the record of the last rolling operation that this host has executed. It is next to
// the certificates because every host with a secret has that directory, whereas the history is optional.
type LastRollout string

// LastRolloutIn returns the directory within a directory of certificates.
func LastRolloutIn(certs string) LastRollout { return LastRollout(filepath.Join(certs, "order")) }

func (l LastRollout) file() string { return filepath.Join(string(l), "last.json") }

// ErrRolloutLocked means that another process on this host is already executing rolling operations.
var ErrRolloutLocked = errors.New("another run of maintain is already executing the rolling operation")

// Lock ensures that no other process on this host executes rolling operations until the result is closed.
func (l LastRollout) Lock() (*os.File, error) {
	if err := atomicfile.MakeDirs(string(l)); err != nil {
		return nil, err
	}
	lock, err := flock.Open(filepath.Join(string(l), "lock"), os.O_RDONLY|os.O_CREATE, flock.NoWait)
	if errors.Is(err, flock.ErrBusy) {
		return nil, ErrRolloutLocked
	}
	return lock, err
}

// Read returns the zero value for a record that is missing or cannot be read.
func (l LastRollout) Read() rollout.Record {
	if l == "" {
		return rollout.Record{}
	}
	r, _ := atomicfile.ReadJSON[rollout.Record](l.file())
	return r
}

// Save replaces the record.
func (l LastRollout) Save(r rollout.Record) error {
	return atomicfile.WriteJSON(l.file(), r, privateMode)
}
