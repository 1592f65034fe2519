// Package boundedfile safely reads small files whose paths come from a command line or a systemd unit, such
// as certificates, keys, passwords and configuration. It limits the duration and the size of each read, so
// that a wrong path, such as a FIFO or a device, cannot hang the program or exhaust its memory. It also
// checks whether users other than root can change a file. Package certfile builds on it.
package boundedfile

import (
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
	"time"
)

// Limit is the size of the largest file that is read, in bytes.
const Limit = 1 << 20

// pipeTimeout limits the time for reading from a pipe, such as the <(command) of a shell.
const pipeTimeout = 5 * time.Second

// Read reads a whole file or pipe. A pipe without a writer is empty. A pipe that is not
// closed in time is an error (os.ErrDeadlineExceeded), and so is more than Limit bytes.
// Errors name the path.
func Read(path string) ([]byte, error) {
	f, err := open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	_ = f.SetReadDeadline(time.Now().Add(pipeTimeout)) // only pipes support deadlines
	b, err := io.ReadAll(io.LimitReader(f, Limit+1))
	if err == nil && len(b) > Limit {
		err = &os.PathError{Op: "read", Path: path, Err: fmt.Errorf("longer than %d bytes", Limit)}
	}
	if err != nil {
		return nil, err
	}
	return b, nil
}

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
