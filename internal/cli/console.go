package cli

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// alwaysLogging lists the commands that boot scripts and services run. Their log is their output, also at a terminal.
var alwaysLogging = []string{"", "apply", "discovery serve", "fleetlock", "generator", "promote", "refuse", "secret edit"}

// printingData lists the commands whose output a script may capture under ssh -t, where both streams are one. They then print
// no control sequence.
var printingData = []string{
	"client add", "client env", "client renew", "completion", "discovery new", "endpoints", "metrics", "recover collect",
	"secret ca", "secret new", "snapshot get", "snapshot save", "version",
}

// pathOf returns the words that name a command, such as "config set".
func pathOf(c *cli.Command) string { return strings.Join(c.Path()[1:], " ") }

// openConsole replaces the log by messages and progress, if a person is following the command.
func (term *terminal) openConsole(c *cli.Command) {
	if term.logOptions.Verbosity > 0 {
		term.Env = environ.Vars{"TERM=dumb"} // results and errors then have every detail, as in a pipe
	}

	neverEnds := c.Bool("watch") || c.Bool("wake")
	isInternal := c.Hidden && len(c.Path()) == 2 // package help marks every subcommand as hidden
	isForPrograms := isInternal || slices.Contains(alwaysLogging, pathOf(c)) || !term.IsText()
	if neverEnds || isForPrograms || term.logOptions.WantsLog() {
		return
	}

	showsData := slices.Contains(printingData, pathOf(c)) && screen.IsTerminal(term.Out)
	if showsData {
		term.Env = slices.Concat(environ.Vars{"NO_COLOR=1"}, term.Env)
	}

	term.console = screen.Open(term.stderr, term.Env)
	if term.console == nil {
		return
	}

	term.stderr = term.console

	if stdout, isFile := term.Out.(screen.File); isFile {
		term.Out = term.console.Share(stdout)
	}

	if showsData {
		term.console.Suspend()
	} else if screen.IsTerminal(term.Out) {
		term.console.FillPause()
	}
}

// helpWidth returns the number of columns for a help page.
func (term *terminal) helpWidth() int {
	if t, isTerminal := term.Terminal(); isTerminal {
		return t.Width
	}
	return help.Width
}

// announce names what a command does until it prints its report. It shows nothing if the report goes to a pager.
func (term *terminal) announce(activity string) {
	if screen.IsTerminal(term.Out) {
		term.console.SetActivity(activity)
	}
}

// shownFailure is the error with which a command exits.
type shownFailure struct {
	*exit.Error
	args []string // the command line
}

func (f shownFailure) Draw(p *screen.Page) {
	if f.Form == nil {
		for _, line := range f.Details {
			p.Text(line)
		}
	}

	again := advice.Line(format.Join(f.args, " ", format.ShellWord))
	form := f.Shown().WithCommandLine(again)
	if exit.IsResumable(f.Error) {
		form.Steps = advice.Of("%s: %s", f.Hint.Or(advice.Of("to resume, run this command again")), again).AsSteps()
	}
	p.Form(screen.Bad, form)
}
