// Package output prints the result of a command to standard output, in the format that -o selects.
package output

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/tty"
)

// Format is a value of -o.
type Format string

// The formats. Only some commands offer HTML and Nagios.
const (
	Text   Format = "text"
	JSON   Format = "json"
	HTML   Format = "html"
	Nagios Format = "nagios"
)

// Result is what a command prints. As text, it is drawn in the same way for a terminal and for a pipe. In JSON it is
// encoded as it is, unless it has a method WriteJSON.
type Result = screen.Drawer

type jsonWriter interface{ WriteJSON(io.Writer) error }

type htmlWriter interface{ WriteHTML(io.Writer) error }

// Verbatim is a result that is the same in every format, such as a script or a secret.
type Verbatim string

// Draw implements Result.
func (v Verbatim) Draw(p *screen.Page) { p.Data(string(v)) }

// WriteJSON prints the same text.
func (v Verbatim) WriteJSON(w io.Writer) error {
	_, err := io.WriteString(w, string(v))
	return err
}

// Paragraphs is a text with one paragraph on each line, which a terminal wraps.
type Paragraphs string

// Draw implements screen.Drawer.
func (ps Paragraphs) Draw(p *screen.Page) {
	for line := range strings.SplitSeq(string(ps), "\n") {
		p.Text(line)
	}
}

// TextOf returns a result as a pipe gets it.
func TextOf(r Result) string { return screen.Pipe.Render(r) }

// Of returns the result that is printed as this data, or in JSON as this value.
func Of[T any](data string, value T) Result { return Drawn(value, Verbatim(data).Draw) }

// Drawn returns the result that is drawn by a function, or printed in JSON as this value.
func Drawn[T any](value T, draw screen.DrawFunc) Result { return drawn[T]{draw, value} }

type drawn[T any] struct {
	screen.DrawFunc
	value T
}

func (d drawn[T]) WriteJSON(w io.Writer) error { return format.WriteJSON(w, d.value) }

// Printer prints results.
type Printer struct {
	Out    io.Writer
	Format Format       // Text if empty
	Env    environ.Vars // describes the terminal
}

// IsJSON reports whether results are printed as JSON.
func (p Printer) IsJSON() bool { return p.Format == JSON }

// IsText reports whether results are printed as text.
func (p Printer) IsText() bool { return p.Format == "" || p.Format == Text }

// Terminal returns the terminal at which a person reads the results. It returns false if they are for a program.
func (p Printer) Terminal() (screen.Terminal, bool) {
	terminal, isTerminal := screen.Detect(p.Out, p.Env)
	return terminal, isTerminal && p.IsText()
}

// Result prints a whole result, or nothing. The parameter what names it in an error, such as "the report".
func (p Printer) Result(what string, r Result) error {
	text, err := p.render(r)
	if err == nil {
		_, err = p.Out.Write(text)
	}
	return exit.Printing(what, err)
}

// Deliver is like Result, for a result that the caller depends on, such as a secret or etcd's configuration. It fails if
// nothing reads the output, and if the output is a file, it waits until the data is on disk.
func (p Printer) Deliver(what string, r Result) error {
	text, err := p.render(r)
	if err != nil {
		return exit.Printing(what, err)
	}
	if err := p.writeDurably(text); err != nil {
		return exit.WriteFailed(fmt.Errorf("write %s: %w", what, err))
	}
	return nil
}

func (p Printer) render(r Result) ([]byte, error) {
	var b bytes.Buffer
	var err error
	page, hasHTML := r.(htmlWriter)
	document, hasJSON := r.(jsonWriter)
	checker, hasCheck := r.(Checker)
	switch {
	case p.Format == Nagios && hasCheck:
		b.WriteString(checker.Check().String())
	case p.Format == HTML && hasHTML:
		err = page.WriteHTML(&b)
	case p.Format == JSON && hasJSON:
		err = document.WriteJSON(&b)
	case p.Format == JSON:
		err = format.WriteJSON(&b, r)
	default:
		terminal, _ := screen.Detect(p.Out, p.Env)
		b.WriteString(terminal.Render(r))
	}
	return b.Bytes(), err
}

func (p Printer) writeDurably(text []byte) error {
	if err := p.CheckReader(); err != nil {
		return err
	}

	_, err := p.Out.Write(text)
	f, isFile := tty.Unwrap(p.Out).(*os.File)
	if err != nil || !isFile {
		return err
	}

	err = f.Sync()
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTSUP) || errors.Is(err, syscall.EROFS) {
		return nil // pipes, terminals and sockets cannot be synced
	}

	return err
}

// errClosed means that nothing reads standard output.
var errClosed = fmt.Errorf("standard output is closed: %w", syscall.EPIPE)

// CheckReader returns an error if nothing reads standard output.
func (p Printer) CheckReader() error {
	f, isFile := tty.Unwrap(p.Out).(*os.File)
	if !isFile {
		return nil
	}
	fds := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLOUT}}
	if _, err := unix.Poll(fds, 0); err != nil {
		return nil // the write itself will report any problem
	}
	if fds[0].Revents&(unix.POLLERR|unix.POLLHUP|unix.POLLNVAL) != 0 || wasClosed(f) {
		return errClosed
	}
	return nil
}

// wasClosed reports whether standard output was closed when the program started. Go's runtime then
// substitutes /dev/null, opened for reading and writing. That distinguishes this case from >/dev/null
// in a shell, which opens it only for writing.
func wasClosed(f *os.File) bool {
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err != nil || flags&unix.O_ACCMODE != unix.O_RDWR {
		return err != nil || flags&unix.O_ACCMODE == unix.O_RDONLY
	}
	info, err := f.Stat()
	if err != nil {
		return false
	}
	null, err := os.Stat(os.DevNull)
	return err == nil && os.SameFile(info, null)
}
