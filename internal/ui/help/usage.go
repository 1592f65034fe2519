package help

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// oneDash matches a long flag in an error of the flag library, which prints one dash whatever was typed.
var oneDash = regexp.MustCompile(`(^there is no flag |" for flag )(-\w[\w-])`)

// UsageError rewords an error of the flag library, and points to the help page. For an unknown command, it suggests one
// of the given names.
func UsageError(err error, commands []string) *exit.Error {
	if topic, unknown := strings.CutPrefix(err.Error(), "No help topic for "); unknown {
		topic = strings.Trim(topic, "'")
		return exit.Usagef("%q is not a command of elastic-etcd%s (see elastic-etcd --help)", topic, format.Suggestion("", topic, commands))
	}
	text := strings.Replace(err.Error(), "flag provided but not defined: ", "there is no flag ", 1)
	text = oneDash.ReplaceAllString(text, "${1}-$2")
	text = strings.Replace(text, "flag needs an argument: ", "a value is missing after ", 1)
	if before, _, found := strings.Cut(text, ": strconv."); found {
		text = before + ": expected a whole number"
	}
	if before, _, found := strings.Cut(text, ": time: "); found {
		text = before + ": expected a duration such as 90s or 5m"
	}
	command := "elastic-etcd"
	if m := (*commandError)(nil); errors.As(err, &m) {
		command = m.command
	}
	return exit.With(exit.CodeUsage, fmt.Errorf("%s (see %s --help)", text, command))
}

// commandError is an error of the flag library, with the command in which it occurred.
type commandError struct {
	error
	command string
}

// OnUsageError adds the command, and the flag that was probably meant, to an error of the flag library.
func OnUsageError(_ context.Context, c *cli.Command, err error, _ bool) error {
	return &commandError{suggestFlag(c, err), c.FullName()}
}

// suggestFlag adds the flag that was probably meant to an error of the flag library.
func suggestFlag(c *cli.Command, err error) error {
	name, unknown := strings.CutPrefix(err.Error(), "flag provided but not defined: -")
	if !unknown {
		return err
	}
	known := slices.DeleteFunc(slices.Clone(flagsOf(c.Root(), c)), func(f cli.Flag) bool { return !f.(cli.VisibleFlag).IsVisible() })
	return fmt.Errorf("%w%s", err, format.Suggestion("--", strings.TrimLeft(name, "-"), FlagNames(known)))
}

// NoCommand returns the error for a first argument that is not one of the named subcommands.
func NoCommand(c *cli.Command, names []string) error {
	name := c.Args().First()
	return exit.Usagef("%q is not a command of %s%s (available commands: %s)", name, c.FullName(), format.Suggestion("", name, names), strings.Join(names, ", "))
}

// CommandNames returns the names of the visible subcommands, including help.
func CommandNames(c *cli.Command) []string {
	names := []string{"help"}
	for _, sub := range c.Commands {
		if !sub.Hidden && sub.Name != "help" {
			names = append(names, sub.Name)
		}
	}
	return names
}

// FlagNames returns the primary name of each flag.
func FlagNames(flags []cli.Flag) []string {
	var names []string
	for _, f := range flags {
		names = append(names, f.Names()[0])
	}
	return names
}

// Variables returns the variables of the flags of a command and its subcommands.
func Variables(c *cli.Command) (names []string) {
	for _, f := range c.Flags {
		if name := Variable(f); name != "" {
			names = append(names, name)
		}
	}
	for _, sub := range c.Commands {
		names = append(names, Variables(sub)...)
	}
	return names
}
