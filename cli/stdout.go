package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/sirupsen/logrus"
	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// show prints the result of a command that has changed nothing.
func (a *app) show(what string, text []byte) error {
	if _, err := a.stdout.Write(text); err != nil {
		return exit.Unexpected(fmt.Errorf("write %s: %w", what, err))
	}
	return nil
}

// helpWriter records the first error that occurs while a help page is printed, because the flag
// library discards it.
type helpWriter struct {
	to  io.Writer
	err *error
}

func (w helpWriter) Write(b []byte) (int, error) {
	n, err := w.to.Write(b)
	*w.err = cmp.Or(*w.err, err)
	return n, err
}

// errClosed means that nothing reads standard output.
var errClosed = fmt.Errorf("standard output is closed: %w", syscall.EPIPE)

// checkReader returns an error if nothing reads standard output.
func checkReader(stdout io.Writer) error {
	f, isFile := stdout.(*os.File)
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

// deliver writes a result to standard output. Unlike show, it fails if nothing reads the output, and if
// the output is a file, it waits until the data is on disk.
func (a *app) deliver(what string, b []byte) error {
	err := checkReader(a.stdout)
	if err == nil {
		_, err = a.stdout.Write(b)
	}
	if f, isFile := a.stdout.(*os.File); isFile && err == nil {
		if err = f.Sync(); errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTSUP) || errors.Is(err, syscall.EROFS) {
			err = nil // pipes, terminals and sockets cannot be synced
		}
	}
	if err == nil {
		return nil
	}
	return exit.WriteFailed(fmt.Errorf("write %s: %w", what, err))
}

// reportResult reports the result of a command that takes steps, by calling Host.Finish. With -o json it
// also prints the steps, the last of which is the result.
func (a *app) reportResult(h *host.Host, plan joiner.Plan) error {
	result := h.Finish(plan)
	if a.common.format != "json" {
		return result
	}
	if err := render.StepsJSON(a.stdout, append(h.CompletedSteps, plan)); err != nil {
		return exit.Unexpected(fmt.Errorf("write the steps: %w", err))
	}
	return result
}

// stepsFormat returns the function that prints steps in the format of -o.
func (a *app) stepsFormat() (func(io.Writer, []joiner.Plan) error, error) {
	asJSON, err := a.wantsJSON()
	if asJSON {
		return render.StepsJSON, err
	}
	return render.StepsText, err
}

// writeJSON writes a value to a file, or to standard output if no file is given.
func (a *app) writeJSON(file, what string, v any) error {
	var b bytes.Buffer
	if err := format.WriteJSON(&b, v); err != nil {
		return exit.Unexpected(err)
	}
	if file == "" {
		return a.deliver(what, b.Bytes())
	}
	if _, err := atomicfile.Write(file, b.Bytes(), 0o644); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

// progressMeter shows the progress of long transfers: in a single line on a terminal, and otherwise in the
// log.
func (a *app) progressMeter(log *logrus.Logger) *backup.Meter {
	if _, terminal := render.TerminalSize(a.stderr); terminal {
		return backup.OnTerminal(a.stderr)
	}
	return backup.InLog(func(line string) { log.Info(line) })
}

func (a *app) printMessage(message string) { logging.PrintMessage(a.stderr, message) }
