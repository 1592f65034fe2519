// Package temporary tells which errors of the operating system may go away by themselves. After
// those a run ends with 75 and is tried again, and after the others it needs an operator.
package temporary

import (
	"errors"
	"slices"
	"syscall"
)

var errnos = []error{
	syscall.ENOSPC, syscall.EDQUOT, // a full disk
	syscall.EIO, syscall.ESTALE, syscall.ETIMEDOUT, // a failing disk or network file system
	syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE, syscall.EAGAIN, // exhausted resources
	syscall.EINTR,   // a signal
	syscall.EPIPE,   // a reader that has ended
	syscall.ETXTBSY, // a program that is being installed
}

// Is reports whether err wraps such an error, or one of more, which the caller knows to be
// temporary in its own case.
func Is(err error, more ...error) bool {
	return slices.ContainsFunc(slices.Concat(errnos, more), func(known error) bool { return errors.Is(err, known) })
}
