package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/urfave/cli/v3"
	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
	"github.com/sttts/elastic-etcd/joiner"
)

// terminal writes results to standard output, and messages and the log to standard error.
type terminal struct {
	output.Printer
	stderr     io.Writer
	log        *logrus.Logger // set before the action of a command runs; see withLog
	logOptions logging.Options
	helpErr    error // the error from printing a help page, if any
}

// attach sets the output streams of a command and its subcommands, and keeps the flag library from printing the help
// page after an error. It also wraps each action in classified and withLog.
func (term *terminal) attach(c *cli.Command) {
	c.Writer, c.ErrWriter = helpWriter{term.Out, &term.helpErr}, term.stderr
	c.ExitErrHandler = func(context.Context, *cli.Command, error) {}
	c.OnUsageError = help.OnUsageError
	if c.Action != nil {
		c.Action = classified(term.withLog(c.Action))
	}
	for _, sub := range c.Commands {
		term.attach(sub)
	}
}

// classified gives each error of an action an exit status. An error without one then comes from the flag library, and
// is a mistake in the command line.
func classified(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		err := action(ctx, c)
		if _, hasCode := errors.AsType[*exit.Error](err); err != nil && !hasCode {
			return exit.Unexpected(err)
		}
		return err
	}
}

// withoutLog lists the commands that log nothing, and so ignore the logging flags. A script that passes --log_dir to every
// command can run these as a user who may not write there.
var withoutLog = []string{
	"adopt", "check-config", "client check", "client env", "complete", "completion", "discovery delete", "discovery new", "explain", "generator", "refuse",
	"secret ca", "secret drop", "secret edit", "secret new", "secret prefer", "setup", "snapshot list", "version",
}

// withLog opens the log, so that an invalid logging flag is rejected before the action changes anything.
func (term *terminal) withLog(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) (err error) {
		options := term.logOptions
		if slices.Contains(withoutLog, strings.Join(c.Path()[1:], " ")) {
			options = logging.Options{}
		}
		if term.log, err = logging.New(options, term.stderr); err != nil {
			return err
		}
		term.warnOfMoments(c, time.Now())
		return action(ctx, c)
	}
}

// warnOfMoments says how --at, --since and --until are read, if the operator may have meant something else.
func (term *terminal) warnOfMoments(c *cli.Command, now time.Time) {
	takesRevisions := c.Name != "doctor" && c.Name != "explain"
	for _, flag := range []string{"at", "since", "until"} {
		text := strings.TrimSpace(c.String(flag))
		if text == "" {
			continue
		}
		if warning := timespec.WarnOfEarlierDay(flag, text, now); warning != "" {
			term.log.Warn(warning)
		}
		if warning := timespec.WarnOfRevision(flag, text, now); warning != "" && takesRevisions {
			term.log.Warn(warning)
		}
	}
}

// warnf logs a warning. Unlike term.log.Warnf, it can be passed on before the log is open.
func (term *terminal) warnf(text string, args ...any) { term.log.Warnf(text, args...) }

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

// deliverIfJSON and deliverIfText are for the commands whose two formats differ in the exit status for a full disk or a closed
// output. Scripts may depend on these statuses. A new command uses Result or Deliver.
func (term *terminal) deliverIfJSON(what string, r output.Result) error {
	if term.IsJSON() {
		return term.Deliver(what, r)
	}
	return term.Result(what, r)
}

func (term *terminal) deliverIfText(what string, r output.Result) error {
	if term.IsJSON() {
		return term.Result(what, r)
	}
	return term.Deliver(what, r)
}

// reportResult reports the result of a command that takes steps, by calling Host.Finish. With -o json it
// also prints the steps, the last of which is the result.
func (term *terminal) reportResult(h *host.Host, plan joiner.Plan) error {
	result := h.Finish(plan)
	if !term.IsJSON() {
		return result
	}
	return cmp.Or(term.Result("the steps", render.Steps{Plans: append(h.CompletedSteps, plan)}), result)
}

// progressMeter shows the progress of long transfers: in a single line on a terminal, and otherwise in the
// log.
func (term *terminal) progressMeter() *progress.Meter {
	if _, onTerminal := render.TerminalSize(term.stderr); onTerminal {
		return progress.OnTerminal(term.stderr)
	}
	return progress.InLog(func(line string) { term.log.Info(line) })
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
		ctx, cancel := untilHangup(ctx, term.Out, term.stderr)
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
		_ = sleep.Until(ctx, hangupPoll, func() bool { return hasHungUp(fds) })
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

// consent returns a function that shows a text, and fails unless the operator agrees, or has passed --yes.
func (term *terminal) consent(yes bool) func(ctx context.Context, text, question string) error {
	return func(ctx context.Context, text, question string) error {
		fmt.Fprintf(term.stderr, "\n%s\n", text)
		switch {
		case yes:
			return nil
		case !term.isInteractive():
			return exit.Refused(fmt.Errorf("nothing was changed, because there is no terminal to ask %q: to answer yes, pass --yes", question))
		case !term.askYesNo(ctx, question+" [y/N] "):
			return exit.Refused(errors.New("nothing was changed"))
		}
		return nil
	}
}
