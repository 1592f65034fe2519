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

// The formats. Only some commands offer HTML.
const (
	Text Format = "text"
	JSON Format = "json"
	HTML Format = "html"
)

// Result is what a command prints. In JSON it is encoded as it is, unless it has a method WriteJSON. If it is also a
// screen.Drawer, a terminal gets that instead of the text.
type Result interface {
	WriteText(io.Writer) error
}

type jsonWriter interface{ WriteJSON(io.Writer) error }

type htmlWriter interface{ WriteHTML(io.Writer) error }

// Verbatim is a result that is the same in every format, such as a script or a secret.
type Verbatim string

// WriteText implements Result.
func (v Verbatim) WriteText(w io.Writer) error {
	_, err := io.WriteString(w, string(v))
	return err
}

// WriteJSON prints the same as WriteText.
func (v Verbatim) WriteJSON(w io.Writer) error { return v.WriteText(w) }

// Paragraphs is a text with one paragraph on each line, which a terminal wraps.
type Paragraphs string

// WriteText implements Result.
func (ps Paragraphs) WriteText(w io.Writer) error { return Verbatim(ps).WriteText(w) }

// Draw implements screen.Drawer.
func (ps Paragraphs) Draw(p *screen.Page) {
	for line := range strings.SplitSeq(string(ps), "\n") {
		p.Text(line)
	}
}

// TextOf returns a result as a pipe gets it.
func TextOf(r Result) string {
	var b strings.Builder
	_ = r.WriteText(&b) // only the writer could fail
	return b.String()
}

// Of returns the result that is printed as this text, or in JSON as this value.
func Of[T any](text string, value T) Result { return textOrValue[T]{Verbatim(text), value} }

type textOrValue[T any] struct {
	Verbatim
	value T
}

func (v textOrValue[T]) WriteJSON(w io.Writer) error { return format.WriteJSON(w, v.value) }

// Drawn is like Of, for a result that a terminal shows in its own way.
func Drawn[T any](text string, value T, draw screen.DrawFunc) Result {
	return drawn[T]{textOrValue[T]{Verbatim(text), value}, draw}
}

type drawn[T any] struct {
	textOrValue[T]
	screen.DrawFunc
}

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
	terminal, isTerminal := p.Terminal()
	if drawer, canDraw := r.(screen.Drawer); canDraw && isTerminal {
		return []byte(terminal.Render(drawer)), nil
	}

	write := r.WriteText
	page, hasHTML := r.(htmlWriter)
	document, hasJSON := r.(jsonWriter)
	switch {
	case p.Format == HTML && hasHTML:
		write = page.WriteHTML
	case p.Format == JSON && hasJSON:
		write = document.WriteJSON
	case p.Format == JSON:
		write = func(w io.Writer) error { return format.WriteJSON(w, r) }
	}

	var b bytes.Buffer
	err := write(&b)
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
