// Package cli is the command line. It turns flags into settings, connects the adapters,
// and turns the last plan of the joiner into output and an exit code.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/sandbox"
	"github.com/sttts/elastic-etcd/joiner"
)

// app is one run of the command line.
type app struct {
	args   []string
	env    environ.Vars
	stdout io.Writer
	stderr io.Writer

	hostRoot string // where the configuration of the host is; tests set another root

	// keepOnly takes all other rights from the process, for good; nil = it keeps them.
	keepOnly func(sandbox.Rights) error

	helpErr error // why a help page could not be printed

	// The values of the flags that commands share. Those of one command are in its own type.
	options    options
	logOptions logOptions
	common     commonOptions

	// host is the configuration of the host, once it has been added to env and the flags.
	host *hostConfig
	// ignoresConfig is set by a command that has all its settings without that configuration.
	ignoresConfig bool
}

// Main runs the command line of this process, and returns the exit code.
func Main(ctx context.Context) int {
	return (&app{args: os.Args, env: os.Environ(), stdout: os.Stdout, stderr: os.Stderr, keepOnly: sandbox.Restrict}).run(ctx)
}

// Run runs one command line, including the program name, and returns the exit code.
// Only env is read for variables. Standard output gets the complete result or
// nothing. Unlike Main, it never takes rights from the process.
func Run(ctx context.Context, args, env []string, stdout, stderr io.Writer) int {
	return (&app{args: args, env: env, stdout: stdout, stderr: stderr}).run(ctx)
}

func (a *app) run(ctx context.Context) int {
	err := a.root().Run(ctx, multiCall(a.args))
	if a.helpErr != nil {
		err = exit.Unexpected(fmt.Errorf("write the help: %w", a.helpErr))
	}
	if err == nil {
		return 0
	}
	var failed *exit.Error
	if !errors.As(err, &failed) {
		failed = usage(err, commandNames(new(app).root())) // the flag library returns usage errors only
	}
	a.tell(failed)
	if ctx.Err() != nil && failed.Code == exit.CodeUnexpected {
		return joiner.ExitNotNow // a signal is no failure for systemd
	}
	if a.gates() && ctx.Err() == nil {
		return a.failUnit(ctx, failed.Code)
	}
	return failed.Code
}

// multiCall maps the name under which systemd calls a generator, and --version, to the
// commands.
func multiCall(args []string) []string {
	switch {
	case len(args) > 0 && filepath.Base(args[0]) == generator.Name:
		return append([]string{"elastic-etcd", "generator"}, args[1:]...)
	case len(args) == 2 && (args[1] == "--version" || args[1] == "-version"):
		return []string{args[0], "version"}
	}
	return args
}

// usage rewords an error of the flag library and adds a hint.
func usage(err error, commands []string) *exit.Error {
	if topic, unknown := strings.CutPrefix(err.Error(), "No help topic for "); unknown {
		topic = strings.Trim(topic, "'")
		return exit.Usagef("%q is not a command of elastic-etcd%s (see elastic-etcd --help)", topic, format.Suggestion("", topic, commands))
	}
	text := strings.Replace(err.Error(), "flag provided but not defined: ", "there is no flag ", 1)
	text = strings.Replace(text, "flag needs an argument: ", "a value is missing after ", 1)
	if before, _, found := strings.Cut(text, ": strconv."); found {
		text = before + ": want a whole number"
	}
	if before, _, found := strings.Cut(text, ": time: "); found {
		text = before + ": want a duration such as 90s or 5m"
	}
	command := "elastic-etcd"
	if m := (*misused)(nil); errors.As(err, &m) {
		command = m.command
	}
	return exit.With(exit.CodeUsage, fmt.Errorf("%s (see %s --help)", text, command))
}

// misused is an error of the flag library with the command that it is about.
type misused struct {
	error
	command string
}

func (a *app) root() *cli.Command {
	decide := &printCmd{app: a}
	root := a.command(&cli.Command{
		Name:        "elastic-etcd",
		Usage:       "found, join or resume an etcd cluster when a host boots",
		UsageText:   "elastic-etcd " + globalOptions + " [COMMAND [options]]",
		Description: description,
		Flags:       slices.Concat(a.decisionFlags(), decide.flags(), a.loggingFlags()),
		Action:      a.trusting(decide.run),
		Commands: []*cli.Command{
			planCommand(a), statusCommand(a), explainCommand(a), metricsCommand(a),
			applyCommand(a), promoteCommand(a), leaveCommand(a), holdCommand(a), fleetLockCommand(a), upgradeCheckCommand(a),
			evictCommand(a), repairCommand(a), recoverCommand(a), snapshotCommand(a), restoreCommand(a),
			discoveryCommand(a), generatorCommand(a), checkConfigCommand(a), refuseCommand(a), completionCommand(a), completeCommand(a), versionCommand(a),
		},

		HideVersion: true, // -v is the log level
		Suggest:     false,
	})
	for _, c := range root.Commands {
		addHelp(root.Name, c)
	}
	root.CustomRootCommandHelpTemplate = lazyPage(root, func(as *cli.Command) string {
		ofLibrary := &cli.Command{Name: "help", Usage: "print the help of a command"}
		return helpPage(as.Name, as, append(documented(as), ofLibrary))
	})
	return root
}

// command sets what all commands share: the streams, and errors without the help page.
func (a *app) command(c *cli.Command) *cli.Command {
	c.Writer, c.ErrWriter = helpWriter{a.stdout, &a.helpErr}, a.stderr
	c.ExitErrHandler = func(context.Context, *cli.Command, error) {}
	c.OnUsageError = func(_ context.Context, c *cli.Command, err error, _ bool) error {
		return &misused{suggestFlag(c, err), c.FullName()}
	}
	return c
}

// noArguments refuses arguments that are not commands.
func noArguments(c *cli.Command) error {
	switch names := commandNames(c); {
	case !c.Args().Present():
		return nil
	case len(names) > 1:
		return noCommand(c, names)
	}
	return exit.Usagef("%s takes no argument, but got %q (see %[1]s --help)", c.FullName(), c.Args().First())
}

// noCommand is the error for a first argument that is not one of these commands.
func noCommand(c *cli.Command, names []string) error {
	name := c.Args().First()
	return exit.Usagef("%q is not a command of %s%s (there are: %s)", name, c.FullName(), format.Suggestion("", name, names), strings.Join(names, ", "))
}

func commandNames(c *cli.Command) []string {
	names := []string{"help"}
	for _, sub := range c.Commands {
		if !sub.Hidden && sub.Name != "help" {
			names = append(names, sub.Name)
		}
	}
	return names
}

const description = `Without a command it looks at the discovery service and at the live cluster. It adds
this host as a member if that is safe. Then it prints the configuration for etcd to
standard output, or nothing. The log goes to standard error.

EXAMPLE:
   FLAGS=$(elastic-etcd -o flags -name=n1 -discovery=URL \
           -initial-advertise-peer-urls=http://10.0.0.1:2380) || exit
   exec etcd $FLAGS ...

EXIT CODES:
    0   done
    1   unexpected error
    2   wrong usage
    3   status: no voter may fail
    6   not configured
   75   not now: try again
   78   refused: needs a human`
