// Package tty lets a prompt or a child process borrow the terminal from the display of progress, which would otherwise
// draw over what they print. Its state is global, because a process has one terminal.
package tty

import (
	"io"
	"sync/atomic"
)

// Display redraws a part of the terminal.
type Display interface {
	// Suspend erases that part, and draws nothing until resume is called.
	Suspend() (resume func())
}

var display atomic.Pointer[Display]

// Register names the display that Borrow suspends.
func Register(d Display) { display.Store(&d) }

// Borrow leaves the terminal to the caller, until it calls giveBack.
func Borrow() (giveBack func()) {
	if d := display.Load(); d != nil {
		return (*d).Suspend()
	}
	return func() {}
}

// Unwrap returns the file behind a stream that passes through the display. Any other stream is returned as it is.
func Unwrap(w io.Writer) io.Writer {
	if wrapper, wraps := w.(interface{ Unwrap() io.Writer }); wraps {
		return wrapper.Unwrap()
	}
	return w
}
