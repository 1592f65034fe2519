// Package emulator gives a test a pseudo-terminal, and shows what a person would see on it.
package emulator

import (
	"io"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"charm.land/cvt"
	"github.com/creack/pty"
	"golang.org/x/sys/unix"
)

const (
	height   = 24
	patience = 30 * time.Second
)

// Terminal is a pseudo-terminal with an emulator at its other end.
type Terminal struct {
	// File is what a program reads and writes.
	File *os.File

	t       *testing.T
	master  *os.File
	drained chan struct{}

	mu       sync.Mutex
	screen   *cvt.Emulator
	received strings.Builder
}

// Open returns a terminal of 80 columns, which is closed at the end of the test.
func Open(t *testing.T) *Terminal {
	t.Helper()
	master, file, err := pty.Open()
	if err != nil {
		t.Skipf("NOT TESTED: no pseudo-terminal: %v", err)
	}

	term := &Terminal{File: file, t: t, drained: make(chan struct{}), screen: cvt.NewEmulator(80, height)}
	term.master = term.interruptible(master)
	term.Resize(80)
	go func() {
		defer close(term.drained)
		_, _ = io.Copy(receiver{term}, term.master) // it ends with an error when either side is closed
	}()

	t.Cleanup(func() {
		term.HangUp()
		file.Close()
	})

	return term
}

// interruptible replaces a file by one that can be closed during a read.
func (term *Terminal) interruptible(f *os.File) *os.File {
	defer f.Close()
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	term.must(err)
	term.must(unix.SetNonblock(fd, true))
	return os.NewFile(uintptr(fd), f.Name())
}

func (term *Terminal) must(err error) {
	term.t.Helper()
	if err != nil {
		term.t.Fatal(err)
	}
}

type receiver struct{ *Terminal }

func (r receiver) Write(text []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.received.Write(text)
	return r.screen.Write(text)
}

// Resize changes the width of the window.
func (term *Terminal) Resize(width int) {
	term.mu.Lock()
	defer term.mu.Unlock()
	term.screen.Resize(width, height)
	term.must(pty.Setsize(term.File, &pty.Winsize{Cols: uint16(width), Rows: height}))
}

// Type presses keys.
func (term *Terminal) Type(keys string) {
	_, err := term.master.WriteString(keys)
	term.must(err)
}

// HangUp closes the window.
func (term *Terminal) HangUp() {
	term.master.Close()
	<-term.drained
}

// Received closes File, and returns all that was written to it, including control sequences.
func (term *Terminal) Received() string {
	term.t.Helper()

	// The kernel may report the end of a closed terminal before it has delivered the last output.
	const endOfOutput = "\x00end of output"
	_, err := term.File.WriteString(endOfOutput)
	term.must(err)
	defer term.File.Close()

	for start := time.Now(); ; time.Sleep(time.Millisecond) {
		text, isComplete := strings.CutSuffix(term.raw(), endOfOutput)
		if isComplete {
			return strings.ReplaceAll(text, "\r\n", "\n")
		}
		if time.Since(start) > patience {
			term.t.Fatalf("the terminal has received only %q", text)
		}
	}
}

func (term *Terminal) raw() string {
	term.mu.Lock()
	defer term.mu.Unlock()
	return term.received.String()
}

// Await waits until the screen has exactly these lines. A * stands for any text within a line.
func (term *Terminal) Await(lines ...string) {
	term.t.Helper()
	want := strings.Join(lines, "\n")
	pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), `\*`, ".*") + "$")

	for start := time.Now(); !pattern.MatchString(term.text()); time.Sleep(5 * time.Millisecond) {
		if time.Since(start) > patience {
			term.t.Fatalf("the screen shows:\n%s\nwant:\n%s", term.text(), want)
		}
	}
}

var trailingSpaces = regexp.MustCompile(`(?m) +$`)

func (term *Terminal) text() string {
	term.mu.Lock()
	defer term.mu.Unlock()
	return strings.TrimRight(trailingSpaces.ReplaceAllString(term.screen.String(), ""), "\n")
}
