// Package boundedfile safely reads small files whose paths come from a command line or a systemd unit, such
// as certificates, keys, passwords and configuration. It limits the duration and the size of each read, so
// that a wrong path, such as a FIFO or a device, cannot hang the program or exhaust its memory. It also
// checks whether users other than root can change a file. Package certfile builds on it.
package boundedfile

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode"

	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Limit is the size of the largest file that is read, in bytes.
const Limit = 1 << 20

// ErrTooLong is the error for a file above Limit.
var ErrTooLong = fmt.Errorf("longer than %d bytes", Limit)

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
		err = &os.PathError{Op: "read", Path: path, Err: ErrTooLong}
	}

	if err != nil {
		return nil, err
	}

	return b, nil
}

// ReadText is Read for a file that people edit, and returns it as UTF-8.
func ReadText(path string) ([]byte, error) {
	content, err := Read(path)
	return Decode(content), err
}

// Decode follows a byte order mark, as Notepad and PowerShell write one, and leaves any other content as it is.
func Decode(content []byte) []byte {
	text, _, _ := transform.Bytes(encoding.BOMOverride(transform.Nop), content) // it replaces what it cannot decode
	return text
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

// maxLine is the largest size of a password file, in bytes.
const maxLine = 4 << 10

// Line reads a file of one line, such as a password. Errors name the path and never
// quote the content.
func Line(path string) (string, error) {
	text, err := ReadText(path)
	switch {
	case err != nil:
		return "", err
	case len(text) > maxLine:
		return "", fmt.Errorf("%s is longer than %d bytes", path, maxLine)
	}

	line, rest, _ := strings.Cut(string(text), "\n")
	if strings.TrimSpace(rest) != "" {
		return "", fmt.Errorf("%s has more than one line", path)
	}

	return strings.TrimSuffix(line, "\r"), nil
}

// Unseen describes invisible characters at the start or end of a line, which its author may have overlooked
// in an editor. It returns "" if there are none. Line does not strip them, because they may be intended.
func Unseen(line string) string {
	switch {
	case strings.TrimRightFunc(line, unicode.IsSpace) != line:
		return "ends with a blank"
	case strings.TrimSpace(line) != line:
		return "starts with a blank"
	}
	return ""
}
