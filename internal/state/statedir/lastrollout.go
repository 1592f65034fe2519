package statedir

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

// LastRollout is the directory with the record of the last rolling operation that this host has executed. It is next to
// the certificates because every host with a secret has that directory, whereas the history is optional.
type LastRollout string

// LastRolloutIn returns the directory within a directory of certificates.
func LastRolloutIn(certs string) LastRollout { return LastRollout(filepath.Join(certs, "order")) }

func (d LastRollout) file() string { return filepath.Join(string(d), "last.json") }

// ErrRolloutLocked means that another process on this host is already executing rolling operations.
var ErrRolloutLocked = errors.New("another run of maintain is already executing the rolling operation")

// Lock ensures that no other process on this host executes rolling operations until the result is closed.
func (d LastRollout) Lock() (io.Closer, error) {
	if err := atomicfile.MakeDirs(string(d)); err != nil {
		return nil, err
	}
	// The file is private, or any user could hold the lock.
	lock, err := os.OpenFile(filepath.Join(string(d), "lock"), os.O_RDONLY|os.O_CREATE|syscall.O_NOFOLLOW, privateMode)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		lock.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, ErrRolloutLocked
		}
		return nil, err
	}
	return lock, nil
}

// Read returns the zero value for a record that is missing or cannot be read.
func (d LastRollout) Read() (r rollout.Record) {
	if b, err := boundedfile.Read(d.file()); err != nil || json.Unmarshal(b, &r) != nil {
		return rollout.Record{}
	}
	return r
}

// Save replaces the record.
func (d LastRollout) Save(r rollout.Record) error {
	b, err := json.Marshal(r)
	if err == nil {
		_, err = atomicfile.Write(d.file(), append(b, '\n'), privateMode)
	}
	return err
}
