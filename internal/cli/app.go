package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/command/apply"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/sys/sandbox"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// app is one invocation. It consists of the parts that all commands share, and each command's type embeds it.
type app struct {
	in       *input
	term     *terminal
	flags    flagBuilder
	loader   *configLoader
	resolver resolver
	sandbox  *confiner
	hosts    connector

	deed        *deed
	requirement *apply.Requirement
	unadopted   *firstaid.Host // nil unless the command gives first aid: see readUnadopted
	exit        func(code int) // ends the process; see exitAfterSignal
	cancelExit  func() bool
}

// input is what an invocation was given: its command line, its environment, and the values of the flags that several
// commands share. A flag of a single command is stored in that command's own type.
type input struct {
	args []string
	env  environ.Vars
	// inheritedEnv is the environment that this process started with. Unlike env, it never has variables
	// added or dropped.
	inheritedEnv environ.Vars
	hostRoot     string // prefix of the paths of the host's configuration; empty except in tests

	options settings.Options

	// Many commands define these flags. Only one command runs, so they can share the storage.
	unit, config string
	unitGiven    bool

	isBackstop bool // see runBackstop
}

func newApp(in input, stdout, stderr io.Writer) *app {
	a := &app{in: &in, term: &terminal{Out: stdout, stderr: stderr}, sandbox: &confiner{in: &in}, deed: &deed{}, exit: func(int) {}}
	a.cancelExit = func() bool { return false }
	a.flags = flagBuilder{in: a.in, term: a.term, table: in.options.Table(in.hostRoot)}
	a.requirement = &apply.Requirement{Stdout: stdout, Stderr: stderr}
	a.loader = newConfigLoader(a.in, a.term)
	a.resolver = resolver{in: a.in, term: a.term, loader: a.loader}
	a.hosts = connector{in: a.in, term: a.term, resolver: a.resolver, sandbox: a.sandbox, lastTrial: &host.PassedTrial{}, deed: a.deed}
	return a
}

// blankApp returns an app that never runs, for looking at its commands and flags.
func blankApp() *app { return newApp(input{}, nil, nil) }

// Main runs the command line of this process, and returns the exit code.
func Main(ctx context.Context) int {
	a := newApp(input{args: os.Args, env: os.Environ()}, os.Stdout, os.Stderr)
	a.sandbox.restrict, a.exit = sandbox.Restrict, os.Exit
	return a.run(ctx)
}

// Run runs one command line, including the program name, and returns the exit code. Variables are
// read from env only. Standard output gets the complete result or nothing. Unlike Main, it never
// sandboxes the process.
func Run(ctx context.Context, args, env []string, stdout, stderr io.Writer) int {
	return newApp(input{args: args, env: env}, stdout, stderr).run(ctx)
}

// maxArguments is a limit because the flag library takes long for each word. It is also that of our variables, each of
// which can cost a suggestion.
const maxArguments = 4096

func (a *app) run(ctx context.Context) int {
	if len(a.in.args)-1 > maxArguments {
		a.term.printMessage(fmt.Sprintf("the command line has %d arguments, and the limit is %d", len(a.in.args)-1, maxArguments))
		return exit.CodeUsage
	}
	own := filter.Keep(a.in.env, func(variable string) bool { return strings.HasPrefix(variable, environ.Prefix) })
	if len(own) > maxArguments {
		a.term.printMessage(fmt.Sprintf("the environment has %d variables that begin with %s, and the limit is %d",
			len(own), environ.Prefix, maxArguments))
		return exit.CodeUsage
	}
	if unit, isBackstop := backstopUnit(a.in.args); isBackstop {
		return a.runBackstop(ctx, unit)
	}
	return a.runCommand(ctx)
}

func (a *app) runCommand(ctx context.Context) int {
	a.cancelExit = a.exitAfterSignal(ctx)
	defer func() { a.cancelExit() }()

	a.in.inheritedEnv = a.in.env
	// systemd passes only the main file of the configuration to our own units. Its variables would override the other
	// files and the kernel command line, so CompleteEnv takes those into account. It changes nothing outside these
	// units.
	a.in.env = conffile.CompleteEnv(ctx, a.loader.host, a.in.env)
	a.in.env = conffile.WithHiddenSwitches(a.loader.host, a.in.env)
	a.term.Env = a.in.inheritedEnv

	root := a.root()
	a.in.args = multiCall(a.in.args)
	if len(a.in.args) > 1 {
		a.in.args = slices.Concat(a.in.args[:1], respell(root, forward(root, a.in.args[1:])))
	}

	err := root.Run(ctx, a.in.args)
	if a.term.helpErr != nil && !errors.Is(a.term.helpErr, syscall.EPIPE) { // a reader such as head has seen enough
		err = exit.Unexpected(fmt.Errorf("write the help: %w", a.term.helpErr))
	}

	if err == nil {
		return 0
	}
	return a.fail(ctx, err)
}

// fail reports the error of a command, and returns its exit status.
func (a *app) fail(ctx context.Context, err error) int {
	var failed *exit.Error
	if !errors.As(err, &failed) {
		failed = help.UsageError(err, help.CommandNames(blankApp().root())) // it comes from the flag library; see classified
	}

	if failed.Code == exit.CodeUsage {
		a.term.Format = cmp.Or(formatIn(a.in.args), a.term.Format) // the flag library may have stopped before it
	}

	if a.term.Format == output.Nagios && failed.Err != nil { // a monitoring system would take the exit status 2 for critical
		fmt.Fprint(a.term.Out, output.Check{State: output.Unknown, Summary: failed.Error()})
		return int(output.Unknown)
	}

	a.reportFailure(a.withAdvice(failed))
	if a.in.printsRequirement() {
		// The shell has emptied the drop-in by now. Without this section, etcd would start on its own settings.
		a.requirement.Print(ctx)
	}

	if ctx.Err() != nil && failed.Code == exit.CodeUnexpected {
		return joiner.ExitNotNow // systemd must not treat an interruption by a signal as a failure
	}

	if ctx.Err() == nil && (a.in.isGate() || a.in.isApply()) {
		// FailUnit returns the exit status with which systemd retries the start only if that can help.
		return apply.Failure{
			Err:        failed,
			IsGate:     a.in.isGate(),
			IsBackstop: a.in.isBackstop,
			Flags:      conffile.ParseHookFlags(a.in.args[1:]),
			Env:        a.in.env,
			Stderr:     a.term.stderr,
		}.FailUnit(ctx)
	}

	return failed.Code
}

// formatIn returns the format for programs that a command line asks for, or "".
func formatIn(args []string) output.Format {
	tokens, c := tokenize(blankApp().root(), args[1:])
	for _, t := range tokens {
		last := t.words[len(t.words)-1]
		chosen := output.Format(last[strings.LastIndex(last, "=")+1:])
		if t.flag == "o" && slices.Contains(help.FlagNames(c.Flags), "o") && (chosen == output.Nagios || chosen == output.JSON) {
			return chosen
		}
	}
	return ""
}

// multiCall translates two other ways of calling the binary into ordinary commands: running it under
// the name of a systemd generator, and --version.
func multiCall(args []string) []string {
	switch {
	case len(args) > 0 && filepath.Base(args[0]) == generator.Name:
		return append([]string{"elastic-etcd", "generator"}, args[1:]...)
	case len(args) > 0 && filepath.Base(args[0]) == filepath.Base(confwrite.HookGenerator):
		return append([]string{"elastic-etcd", "generator", "--only-hooks"}, args[1:]...)
	case len(args) == 2 && isFlag(args[1], "version"):
		return []string{args[0], "version"}
	}
	return args
}

func (a *app) root() *cli.Command {
	decide := &printCmd{app: a}
	root := &cli.Command{
		Name:        "elastic-etcd",
		Usage:       "set up, operate and recover etcd clusters",
		UsageText:   "elastic-etcd " + help.GlobalOptions + " [COMMAND [options]]",
		Description: description,
		Flags:       slices.Concat(a.flags.decision(), decide.outputFlags(), a.flags.logging()),
		Action:      a.loader.withEnv(withoutArguments(decide.run)),
		Commands: slices.Concat(
			help.GroupCommands("Set up", setupCommand(a), secretCommand(a), clientCommand(a), adoptCommand(a), authCommand(a)),
			help.GroupCommands("Operate", statusCommand(a), doctorCommand(a), planCommand(a), explainCommand(a), configCommand(a), checkConfigCommand(a),
				metricsCommand(a), endpointsCommand(a), restartCommand(a), holdCommand(a), upgradeCommand(a), upgradeCheckCommand(a),
				resizeCommand(a), leaveCommand(a), evictCommand(a), detachCommand(a), maintainCommand(a)),
			help.GroupCommands("Back up and recover", snapshotCommand(a), restoreCommand(a), recoverCommand(a), repairCommand(a)),
			help.GroupCommands("Advanced and internal commands", discoveryCommand(a), applyCommand(a), promoteCommand(a),
				fleetLockCommand(a), generatorCommand(a), refuseCommand(a), trialCommand(), etcdutlCommand(),
				completionCommand(a), completeCommand(a), versionCommand(a)),
		),
		HideVersion: true, // -v is the log level
		Suggest:     false,
	}
	a.recordingCommands(root, "")
	a.spareWriters(root, "")
	a.term.attach(root)
	help.InstallAll(root, help.Layout{Width: a.term.helpWidth(), IsShort: slices.Contains(a.in.args, "-h")})
	return root
}

// projectURL is the address of the project's repository. The linker sets it from PROJECT_URL, which only a
// published release has: see packaging/README.md.
var projectURL string

// manualPlaces says where the manual is.
func manualPlaces() string {
	const installed = "in /usr/share/doc/elastic-etcd/docs"
	if projectURL == "" {
		return installed
	}
	return installed + " and at " + projectURL
}

var description = `Create a secret, and run setup on each host. From then on, elastic-etcd runs before every start
of etcd, and decides whether this host should bootstrap a cluster, join one, resume as a member,
wait, or refuse to start.

The manual is ` + manualPlaces() + `.
See also man elastic-etcd.

EXAMPLE:
   elastic-etcd secret new >etcd.secret
   elastic-etcd setup --secret-file etcd.secret --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --new

Without a command, elastic-etcd makes that decision once, for use in your own boot script. It
adds this host as a member if that is safe, and prints etcd's configuration to standard output.
If etcd must not start, it prints no settings there. The log goes to standard error.

EXIT STATUS: 0 success, 1 unexpected error, 2 invalid usage, 3 no failure tolerated (status),
4 problems found, 6 not configured, 75 try again later, 78 refused: needs an operator.`
