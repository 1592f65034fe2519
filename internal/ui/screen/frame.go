package screen

import (
	"fmt"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	cursorUp        = "\x1b[%dA"
	eraseRestOfLine = "\x1b[K"
	eraseBelow      = "\x1b[J"
)

// frame is the last few lines of a terminal, which are redrawn in place. If it is unsure where they are, it leaves a stale
// line behind rather than erase another one. It changes no mode of the terminal, so a crash leaves nothing to restore.
type frame struct {
	out    File
	height int
	unread uint32 // the result of unreadInput when it was drawn
}

// replace is like overwrite, for lines that may be left out, such as the progress. It draws nothing while another
// program is using the terminal.
func (f *frame) replace(lines []string) {
	if isTaken(f.out) {
		f.height = 0 // the cursor has moved
		return
	}
	if f.height > 0 || len(lines) > 0 {
		_ = f.overwrite(lines) // the command's own output reports a hangup
	}
}

// overwrite redraws the frame with one write, so that it does not flicker. It leaves the cursor below the frame, where an
// echoed ^C does no harm.
func (f *frame) overwrite(lines []string) error {
	unread := unreadInput(f.out)
	if f.height > 0 && unread > f.unread {
		f.height++ // the terminal has echoed Enter
	}

	f.unread = unread

	var text strings.Builder
	if f.height > 0 {
		fmt.Fprintf(&text, cursorUp, f.height)
	}

	text.WriteByte('\r')
	for _, line := range lines {
		text.WriteString(line + eraseRestOfLine + "\n")
	}

	text.WriteString(eraseBelow)

	f.height = len(lines)
	_, err := fmt.Fprint(f.out, text.String())
	return err
}

// unreadInput returns the number of bytes in the complete lines that the operator has typed ahead.
func unreadInput(f File) uint32 {
	count, _ := unix.IoctlGetUint32(int(f.Fd()), unix.TIOCINQ) // 0 after a hangup
	return count
}

// isTaken reports whether another program is using the terminal. That is another job of the shell, or a part of our
// pipeline that has switched off the echo, such as a pager or a prompt for a passphrase.
func isTaken(f File) bool {
	group, err := unix.IoctlGetUint32(int(f.Fd()), unix.TIOCGPGRP)
	if err == nil && int(group) != unix.Getpgrp() {
		return true
	}

	modes, err := unix.IoctlGetTermios(int(f.Fd()), unix.TCGETS)
	return err == nil && modes.Lflag&unix.ECHO == 0
}
