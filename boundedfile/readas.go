package boundedfile

import (
	"os"
	"sync"
	"syscall"
)

// openers holds the argument of ReadAs for each path.
var openers sync.Map

// ReadAs makes every later Read of a path in this process open it inside as, which runs a function
// with the rights of another user. It is for a path that this user chose. A check of the path would
// not do: certificates are read again and again, and the user can put a link there at any time.
func ReadAs(path string, as func(func() error) error) { openers.Store(path, as) }

func open(path string) (f *os.File, err error) {
	do := func() (err error) {
		f, err = os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // opening a FIFO without a writer would block
		return err
	}
	if as, found := openers.Load(path); found {
		err = as.(func(func() error) error)(do)
	} else {
		err = do()
	}
	return f, err
}
