package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
	"github.com/sttts/elastic-etcd/joiner"
)

// terminal writes results to standard output, and messages and the log to standard error.
type terminal struct {
	output.Printer
	stderr     io.Writer
	console    *screen.Console // nil unless a person follows standard error; see openConsole
	log        *logrus.Logger  // set before the action of a command runs; see withLog
	logOptions logging.Options
	invocation advice.Invocation // completes the printed commands on an unadopted host
	helpErr    error             // the error from printing a help page, if any
}

// attach sets the output streams of a command and its subcommands, and keeps the flag library from printing the help
// page after an error. It also wraps each action in classified and withLog.
func (term *terminal) attach(c *cli.Command) {
	c.Writer = helpWriter{term.Out, &term.helpErr}
	c.ErrWriter = term.stderr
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

// withLog opens the log, so that an invalid logging flag is rejected before the action changes anything.
func (term *terminal) withLog(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) (err error) {
		term.openConsole(c)
		defer term.console.Close()

		if term.log, err = logging.New(term.logOptions, term.stderr); err != nil {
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
		isAsPrinted := flag == "at" && isOfferedRestore(c)
		if warning := timespec.WarnOfRevision(flag, text, now); warning != "" && takesRevisions && !isAsPrinted {
			term.log.Warn(warning)
		}
	}
}

// isOfferedRestore reports whether the command line looks like one that elastic-etcd has printed with a revision in
// --at. Such a command needs no warning that the revision looks like a time. These commands have --timeline, or undo a
// deletion as snapshot log suggests. Unless the latter has --yes, it asks before it writes, and shows the time of the
// revision.
func isOfferedRestore(c *cli.Command) bool {
	undoesDeletion := c.Name == "restore" && (c.Bool("exact") || c.Bool("only-missing"))
	return c.IsSet("timeline") || (undoesDeletion && !c.Bool("yes"))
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

// reportResult reports the result of a command that takes steps, by calling Host.Finish. With -o json it
// also prints the steps, the last of which is the result.
func (term *terminal) reportResult(h *host.Host, plan joiner.Plan) error {
	result := h.Finish(plan)
	if !term.IsJSON() {
		return result
	}
	return cmp.Or(term.Result("the steps", render.Steps{Plans: append(h.CompletedSteps(), plan)}), result)
}

// progressMeter shows the progress of long transfers: in a single line on a terminal, and otherwise in the
// log.
func (term *terminal) progressMeter() *progress.Meter {
	if term.console != nil {
		return progress.OnTerminal(term.console.SetActivity)
	}
	return progress.InLog(func(line string) { term.log.Info(line) })
}

func (term *terminal) printMessage(message string) { logging.PrintMessage(term.stderr, message) }
