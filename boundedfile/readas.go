package boundedfile

import (
	"os"
	"sync"
	"syscall"
)

// Opener opens a file with the flags of os.OpenFile.
type Opener func(path string, flag int) (*os.File, error)

// openers holds the Opener of each path that has one.
var openers sync.Map

// ReadAs makes every later Read of a path in this process open it inside as, which runs a function
// with the rights of another user. It is for a path that this user chose. A check of the path would
// not do: certificates are read again and again, and the user can put a link there at any time.
func ReadAs(path string, as func(func() error) error) {
	openers.Store(path, Opener(func(path string, flag int) (f *os.File, err error) {
		err = as(func() (err error) {
			f, err = os.OpenFile(path, flag, 0)
			return err
		})
		return f, err
	}))
}

// ReadWith makes every later Read of a path in this process use open, unless ReadAs applies to it.
func ReadWith(path string, open Opener) { openers.LoadOrStore(path, open) }

func open(path string) (*os.File, error) {
	const flag = os.O_RDONLY | syscall.O_NONBLOCK // opening a FIFO without a writer would block
	if open, found := openers.Load(path); found {
		return open.(Opener)(path, flag)
	}
	return os.OpenFile(path, flag, 0)
}
