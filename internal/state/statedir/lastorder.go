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

// LastOrder is a directory beside the certificates, with the record of the last order that this host
// has obeyed. Unlike the history, every host with a secret has that place.
type LastOrder string

// LastOrderIn returns the directory within a directory of certificates.
func LastOrderIn(certs string) LastOrder { return LastOrder(filepath.Join(certs, "order")) }

func (d LastOrder) file() string { return filepath.Join(string(d), "last.json") }

// ErrFollowed means that another process of this host follows the orders.
var ErrFollowed = errors.New("another run of maintain is already executing the rolling operation")

// Lock makes this process the only one of its host that follows orders, until it closes the result.
func (d LastOrder) Lock() (io.Closer, error) {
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
			return nil, ErrFollowed
		}
		return nil, err
	}
	return lock, nil
}

// Read returns the zero value for a record that is missing or cannot be read.
func (d LastOrder) Read() (r rollout.Record) {
	if b, err := boundedfile.Read(d.file()); err != nil || json.Unmarshal(b, &r) != nil {
		return rollout.Record{}
	}
	return r
}

// Save replaces the record.
func (d LastOrder) Save(r rollout.Record) error {
	b, err := json.Marshal(r)
	if err == nil {
		_, err = atomicfile.Write(d.file(), append(b, '\n'), privateMode)
	}
	return err
}
