// Package flock locks files and directories against other processes, with flock(2). The kernel releases a lock when its
// file is closed, so a process that is killed leaves no lock behind.
package flock

import (
	"errors"
	"math"
	"os"
	"syscall"
	"time"
)

// Special timeouts.
const (
	NoWait  time.Duration = 0
	Forever time.Duration = math.MaxInt64
)

// ErrBusy means that another process has kept the lock for longer than the timeout.
const ErrBusy = syscall.EWOULDBLOCK

// Lock takes the exclusive lock of f.
func Lock(f *os.File, timeout time.Duration) error {
	if timeout == Forever {
		return syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
	}
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if !errors.Is(err, ErrBusy) || time.Since(start) >= timeout {
			return err
		}
	}
}

// Open opens a file with the flags of os.OpenFile, and locks it. It follows no symbolic link. A new file is private,
// because any user who can open a file can hold its lock.
func Open(path string, flags int, timeout time.Duration) (*os.File, error) {
	f, err := os.OpenFile(path, flags|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if err := Lock(f, timeout); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}
