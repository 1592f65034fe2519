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

// ReadAs makes every later Read of path in this process open the file with the permissions of another user.
// The callback asUser must run its argument with those permissions. Use ReadAs for a path that the other
// user has chosen. Checking the path once would not be enough, because certificates are read repeatedly,
// and the user can replace the file by a symlink at any time.
func ReadAs(path string, asUser func(func() error) error) {
	openers.Store(path, Opener(func(path string, flag int) (f *os.File, err error) {
		err = asUser(func() (err error) {
			f, err = os.OpenFile(path, flag, 0)
			return err
		})
		return f, err
	}))
}

// ReadWith makes every later Read of path in this process call open. It has no effect if the path already
// has an Opener, and ReadAs overrides it.
func ReadWith(path string, open Opener) { openers.LoadOrStore(path, open) }

func open(path string) (*os.File, error) {
	const flag = os.O_RDONLY | syscall.O_NONBLOCK // opening a FIFO without a writer would block
	if open, found := openers.Load(path); found {
		return open.(Opener)(path, flag)
	}
	return os.OpenFile(path, flag, 0)
}
