package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/urfave/cli/v3"
	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// terminal writes results to standard output, and messages and the log to standard error.
type terminal struct {
	stdout, stderr io.Writer
	format         string // the value of -o
	logOptions     logging.Options
	helpErr        error // the error from printing a help page, if any
}

// attach sets the output streams of a command and its subcommands, and keeps the flag library from printing the help
// page after an error.
func (term *terminal) attach(c *cli.Command) {
	c.Writer, c.ErrWriter = helpWriter{term.stdout, &term.helpErr}, term.stderr
	c.ExitErrHandler = func(context.Context, *cli.Command, error) {}
	c.OnUsageError = help.OnUsageError
	for _, sub := range c.Commands {
		term.attach(sub)
	}
}

// wantsJSON reports whether -o selects JSON, and rejects an unknown format.
func (term *terminal) wantsJSON() (bool, error) {
	chosen := term.format
	if chosen != "text" && chosen != "json" {
		return false, exit.Usagef("-o=%s is not text or json", chosen)
	}
	return chosen == "json", nil
}

// withTextOrJSON wraps a command that takes no positional arguments, and that has the flag -o. It
// rejects an unknown format before the command does anything.
func (term *terminal) withTextOrJSON(action func(ctx context.Context, c *cli.Command, asJSON bool) error) cli.ActionFunc {
	return withoutArguments(func(ctx context.Context, c *cli.Command) error {
		asJSON, err := term.wantsJSON()
		if err != nil {
			return err
		}
		return action(ctx, c, asJSON)
	})
}

// show prints the result of a command that has changed nothing.
func (term *terminal) show(what string, text []byte) error {
	_, err := term.stdout.Write(text)
	return exit.Printing(what, err)
}

// showWhole is like show, for a text that the function write produces. It prints nothing if that fails.
func (term *terminal) showWhole(what string, write func(io.Writer) error) error {
	var b bytes.Buffer
	if err := write(&b); err != nil {
		return exit.Unexpected(err)
	}
	return term.show(what, b.Bytes())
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
func (term *terminal) deliver(what string, b []byte) error {
	err := checkReader(term.stdout)
	if err == nil {
		_, err = term.stdout.Write(b)
	}
	if f, isFile := term.stdout.(*os.File); isFile && err == nil {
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
func (term *terminal) reportResult(h *host.Host, plan joiner.Plan) error {
	result := h.Finish(plan)
	if term.format != "json" {
		return result
	}
	return cmp.Or(exit.Printing("the steps", render.StepsJSON(term.stdout, append(h.CompletedSteps, plan))), result)
}

// stepsFormat returns the function that prints steps in the format of -o.
func (term *terminal) stepsFormat() (func(io.Writer, []joiner.Plan) error, error) {
	asJSON, err := term.wantsJSON()
	if asJSON {
		return render.StepsJSON, err
	}
	return render.StepsText, err
}

// writeJSON writes a value to a file, or to standard output if no file is given.
func (term *terminal) writeJSON(file, what string, v any) error {
	var b bytes.Buffer
	if err := format.WriteJSON(&b, v); err != nil {
		return exit.Unexpected(err)
	}
	if file == "" {
		return term.deliver(what, b.Bytes())
	}
	if _, err := atomicfile.Write(file, b.Bytes(), 0o644); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

// progressMeter shows the progress of long transfers: in a single line on a terminal, and otherwise in the
// log.
func (term *terminal) progressMeter(log *logrus.Logger) *progress.Meter {
	if _, onTerminal := render.TerminalSize(term.stderr); onTerminal {
		return progress.OnTerminal(term.stderr)
	}
	return progress.InLog(func(line string) { log.Info(line) })
}

func (term *terminal) printMessage(message string) { logging.PrintMessage(term.stderr, message) }

// hangupPoll is how often a command checks that its output is still open.
const hangupPoll = 50 * time.Millisecond

// cancelOnHangup wraps a command that restarts etcd, and cancels the command once the pipe or terminal
// that it writes to is closed. An ssh session without a terminal sends no SIGHUP, so the closed pipe is
// the only sign that the connection was lost. The command is not canceled under nohup, nor in a
// service, where the pipe also closes when journald restarts.
func (term *terminal) cancelOnHangup(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		if signal.Ignored(syscall.SIGHUP) || logging.UnderJournal() {
			return action(ctx, c)
		}
		ctx, cancel := untilHangup(ctx, term.stdout, term.stderr)
		defer cancel()
		return action(ctx, c)
	}
}

// untilHangup returns a context that is canceled once the other end of one of the outputs is closed.
func untilHangup(ctx context.Context, outputs ...io.Writer) (context.Context, context.CancelFunc) {
	var fds []unix.PollFd
	for _, w := range outputs {
		if f, isFile := w.(*os.File); isFile {
			fds = append(fds, unix.PollFd{Fd: int32(f.Fd())})
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for ctx.Err() == nil && !hasHungUp(fds) {
			sleep.For(ctx, hangupPoll)
		}
	}()
	return ctx, cancel
}

func hasHungUp(fds []unix.PollFd) bool {
	if _, err := unix.Poll(fds, 0); err != nil {
		return false
	}
	for _, fd := range fds {
		if fd.Revents&(unix.POLLERR|unix.POLLHUP) != 0 {
			return true
		}
	}
	return false
}

// isInteractive reports whether somebody can see a question, and answer it.
func (term *terminal) isInteractive() bool {
	isTerminal := func(f *os.File) bool {
		_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
		return err == nil
	}
	stderr, isFile := term.stderr.(*os.File)
	return isFile && isTerminal(stderr) && isTerminal(os.Stdin)
}

// askYesNo asks a yes-or-no question on the terminal. A signal, or any answer other than yes, means
// no.
func (term *terminal) askYesNo(ctx context.Context, question string) bool {
	fmt.Fprint(term.stderr, question)
	line, _ := exit.RunInterruptibly(ctx, func() (string, error) { return bufio.NewReader(os.Stdin).ReadString('\n') })
	answer := strings.ToLower(strings.TrimSpace(line))
	return answer == "y" || answer == "yes"
}

func (term *terminal) logger() (*logrus.Logger, error) {
	return logging.New(term.logOptions, term.stderr)
}

// warnf logs a warning before the command has opened its host. If a logging flag is invalid, the
// warning is dropped, and connector.open reports the invalid flag later.
func (term *terminal) warnf(format string, args ...any) {
	if log, err := term.logger(); err == nil {
		log.Warnf(format, args...)
	}
}
