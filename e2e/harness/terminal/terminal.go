// Package terminal runs a command on a pseudo-terminal, and shows what a person would see.
package terminal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"syscall"

	"github.com/charmbracelet/x/ansi"
	"github.com/charmbracelet/x/vt"
	"github.com/creack/pty"
)

const (
	rows = 40
	// question is how a command asks for consent.
	question = "[y/N] "
)

// Stream is everything that was written to a terminal, including control sequences.
type Stream string

// Run runs cmd on a terminal of this width, and answers each question with yes. The exit status is in cmd.ProcessState.
func Run(cmd *exec.Cmd, columns int) (Stream, error) {
	tty, err := pty.StartWithSize(cmd, &pty.Winsize{Rows: rows, Cols: uint16(columns)})
	if err != nil {
		return "", fmt.Errorf("start %s on a terminal: %w", cmd, err)
	}
	defer tty.Close()

	person := operator{keyboard: tty}
	_, readErr := io.Copy(&person, tty)
	if errors.Is(readErr, syscall.EIO) { // Linux reports a hangup in this way
		readErr = nil
	}

	waitErr := cmd.Wait()
	if _, hasExited := errors.AsType[*exec.ExitError](waitErr); hasExited {
		waitErr = nil
	}

	return Stream(person.seen), errors.Join(readErr, waitErr)
}

// operator reads the output of a command, and agrees to everything.
type operator struct {
	keyboard io.Writer
	seen     []byte
}

func (o *operator) Write(text []byte) (n int, err error) {
	o.seen = append(o.seen, text...)
	if bytes.HasSuffix(o.seen, []byte(question)) {
		_, err = io.WriteString(o.keyboard, "y\n")
	}
	return len(text), err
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
func (s Stream) replay() *vt.Emulator {
	width := 0
	for _, line := range s.Lines() {
		width = max(width, ansi.StringWidth(line))
	}

	stream := string(s)
	screen := vt.NewEmulator(width+1, min(strings.Count(stream, "\n")+1, maxLines))
	_, _ = screen.WriteString(stream) // fails only after Close
	return screen
}

// maxLines limits the height of that screen, because each frame of progress adds lines to the stream and erases all rows below.
const maxLines = 200
