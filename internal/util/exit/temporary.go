package exit

import (
	"errors"
	"slices"
	"syscall"
)

var transientErrnos = []error{
	syscall.ENOSPC, syscall.EDQUOT, // a full disk
	syscall.EIO, syscall.ESTALE, syscall.ETIMEDOUT, // a failing disk or network file system
	syscall.ENOMEM, syscall.EMFILE, syscall.ENFILE, syscall.EAGAIN, // exhausted resources
	syscall.EINTR,   // a signal
	syscall.EPIPE,   // a reader that has exited
	syscall.ETXTBSY, // a program that is being installed
}

// IsTransient reports whether err wraps an error of the operating system that may go away by itself, or one of the
// errors in the parameter more, which the caller knows to be temporary. After such an error, a run exits with status 75
// and is retried.
func IsTransient(err error, more ...error) bool {
	return slices.ContainsFunc(slices.Concat(transientErrnos, more), func(known error) bool { return errors.Is(err, known) })
}
