// Package terminal runs a command on a pseudo-terminal, and shows what a person would see.
package terminal

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"charm.land/cvt"
	"github.com/charmbracelet/x/ansi"
	"github.com/creack/pty"
)

const (
	rows = 40
	// question is how a command asks for consent.
	question = "[y/N] "
	// endOfOutput follows a command's output, because the kernel may report a hangup before it has delivered all of it.
	endOfOutput = "\x00end of output"
)

// Stream is everything that was written to a terminal, including control sequences.
type Stream string

// Run runs cmd on a terminal of this width, and answers each question with yes. The exit status is in cmd.ProcessState.
func Run(cmd *exec.Cmd, columns int) (Stream, error) {
	window, tty, err := pty.Open()
	if err != nil {
		return "", fmt.Errorf("open a terminal: %w", err)
	}
	defer window.Close()
	defer tty.Close()

	if err := pty.Setsize(window, &pty.Winsize{Rows: rows, Cols: uint16(columns)}); err != nil {
		return "", err
	}

	attach(cmd, tty)
	ended := make(chan error, 1)
	go func() {
		err := cmd.Run()
		if _, hasExited := errors.AsType[*exec.ExitError](err); hasExited {
			err = nil
		}
		_, writeErr := tty.WriteString(endOfOutput)
		ended <- errors.Join(err, writeErr)
	}()

	seen, readErr := readAndAgree(window)
	return seen, errors.Join(readErr, <-ended)
}

// attach makes tty the controlling terminal of cmd, and connects the streams that are not redirected.
func attach(cmd *exec.Cmd, tty *os.File) {
	cmd.Stdin = cmp.Or[io.Reader](cmd.Stdin, tty)
	cmd.Stdout = cmp.Or[io.Writer](cmd.Stdout, tty)
	cmd.Stderr = cmp.Or[io.Writer](cmd.Stderr, tty)

	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.Setsid = true
	cmd.SysProcAttr.Setctty = true
}

// readAndAgree reads the output of a command, and answers each question with yes.
func readAndAgree(window io.ReadWriter) (Stream, error) {
	var seen []byte
	chunk := make([]byte, 32<<10)
	for {
		n, err := window.Read(chunk)
		seen = append(seen, chunk[:n]...)
		if output, _, isComplete := bytes.Cut(seen, []byte(endOfOutput)); isComplete || err != nil {
			return Stream(output), err
		}

		if bytes.HasSuffix(seen, []byte(question)) {
			if _, err := io.WriteString(window, "y\n"); err != nil {
				return Stream(seen), err
			}
		}
	}
}

// Lines returns every line that was ever shown, including progress that has been overwritten since.
func (s Stream) Lines() []string {
	return strings.FieldsFunc(ansi.Strip(string(s)), func(r rune) bool { return r == '\r' || r == '\n' })
}

// Text returns what remains on the screen.
func (s Stream) Text() string {
	var text strings.Builder
	for line := range strings.Lines(s.replay().String()) {
		text.WriteString(strings.TrimRight(line, " \n") + "\n")
	}
	return strings.TrimRight(text.String(), "\n")
}

// replay uses a screen so large that nothing wraps or scrolls away, so a long command stays one line, as if it were copied.
func (s Stream) replay() *cvt.Emulator {
	width := 0
	for _, line := range s.Lines() {
		width = max(width, ansi.StringWidth(line))
	}

	stream := string(s)
	screen := cvt.NewEmulator(width+1, min(strings.Count(stream, "\n")+1, maxLines))
	_, _ = screen.WriteString(stream) // fails only after Close
	return screen
}

// maxLines limits the height of that screen, because each frame of progress adds lines to the stream and erases all rows below.
const maxLines = 200
