package help

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/literal"
)

// These patterns match errors of the flag library.
var (
	oneDash     = regexp.MustCompile(`^there is no flag (-\w[\w-])`) // the library prints one dash whatever was typed
	badFlag     = regexp.MustCompile(`^invalid value (".*") for flag -([\w-]+): (.*)`)
	badVariable = regexp.MustCompile(`^could not parse (".*") as \S+ value from environment variable "(\w+)" for flag [\w-]+: (.*)`)
)

// UsageError rewords an error of the flag library, and points to the help page. For an unknown command, it suggests one
// of the given names.
func UsageError(err error, commands []string) *exit.Error {
	if topic, unknown := strings.CutPrefix(err.Error(), "No help topic for "); unknown {
		topic = strings.Trim(topic, "'")
		return exit.Usagef("%q is not a command of elastic-etcd%s (see elastic-etcd --help)", topic, format.Suggestion("", topic, commands))
	}

	text := strings.Replace(err.Error(), "flag provided but not defined: ", "there is no flag ", 1)
	text = oneDash.ReplaceAllString(text, "there is no flag -$1")
	text = strings.Replace(text, "flag needs an argument: ", "a value is missing after ", 1)
	if m := badVariable.FindStringSubmatch(text); m != nil {
		text = describeBadValue(m[2], m[1], m[3])
	} else if m := badFlag.FindStringSubmatch(text); m != nil {
		text = describeBadValue("--"+m[2], m[1], m[3])
	}

	command := "elastic-etcd"
	if m, ok := errors.AsType[*commandError](err); ok {
		command = m.command
	}

	return exit.With(exit.CodeUsage, fmt.Errorf("%s (see %s --help)", text, command))
}

// describeBadValue says what to write instead of a quoted value. The type of the setting is known only from the error of
// its parser.
func describeBadValue(setting, quoted, parseError string) string {
	value, _ := strconv.Unquote(quoted) // the library has quoted it
	advice := parseError
	switch {
	case strings.HasPrefix(parseError, "time: "):
		advice = literal.Duration(value)
	case strings.HasPrefix(parseError, "strconv.ParseFloat: "):
		advice = "write a number without a unit, such as 10 or 0.5"
	case setting == "--data-limit", setting == "--address-limit":
		advice = literal.Size(value, 1<<20, "megabytes")
	case strings.HasPrefix(parseError, "strconv."):
		advice = literal.Count(value)
	case parseError == "parse error":
		advice = literal.Switch(value, "true", "false")
	}

	return fmt.Sprintf("%s is %s, which is not valid: %s", setting, quoted, advice)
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

// otherNames maps the flags of other tools to ours. -y is not simply accepted, because --yes may also accept an outage.
var otherNames = map[string]string{
	"y": "yes", "assume-yes": "yes", "force": "yes", "n": "dry-run", "a": "all", "cluster": "all", "u": "unit",
	"w": "watch", "W": "watch", "follow": "watch", "write-out": "o", "format": "o", "command-timeout": "timeout",
}

// suggestFlag adds the flag that was probably meant to an error of the flag library.
func suggestFlag(c *cli.Command, err error) error {
	name, unknown := strings.CutPrefix(err.Error(), "flag provided but not defined: -")
	if !unknown {
		return err
	}
	known := filter.Keep(flagsOf(c.Root(), c), func(f cli.Flag) bool { return f.(cli.VisibleFlag).IsVisible() })
	if meant := otherNames[name]; slices.Contains(FlagNames(known), meant) {
		return fmt.Errorf("%w%s", err, ": did you mean "+Dashed(meant)+"?")
	}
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

// longFlag matches a flag in a help text.
var longFlag = regexp.MustCompile(`--[a-z][a-z0-9_-]*`)

// MentionedGlobalFlags returns the global flags that a command's usage line mentions, and those that
// only its description or examples mention. The command's help page describes both, so that the
// reader does not have to search for them among all global flags.
func MentionedGlobalFlags(c *cli.Command, global []cli.Flag) (inUsage, inDescription []cli.Flag) {
	if !TakesGlobalOptions(c) {
		return nil, nil
	}
	global = without(global, c.Flags)
	inUsage = flagsMentionedIn(c.UsageText, global)
	return inUsage, flagsMentionedIn(c.Description, without(global, inUsage))
}

// exampleFlags returns the flags of sub that the examples on the page of its parent use.
func exampleFlags(parentName string, parent, sub *cli.Command) []cli.Flag {
	var calls strings.Builder
	for line := range strings.Lines(parent.Description) {
		if strings.HasPrefix(line, "   "+parentName+" "+sub.Name+" ") {
			calls.WriteString(line)
		}
	}
	return flagsMentionedIn(calls.String(), sub.Flags)
}

// flagsMentionedIn returns those of the flags that occur in text.
func flagsMentionedIn(text string, flags []cli.Flag) []cli.Flag {
	words := longFlag.FindAllString(text, -1)
	return filter.Keep(flags, func(f cli.Flag) bool { return slices.Contains(words, Dashed(f.Names()[0])) })
}

// without returns the flags whose name is not that of an excluded flag.
func without(flags, excluded []cli.Flag) []cli.Flag {
	names := FlagNames(excluded)
	return filter.Drop(flags, func(f cli.Flag) bool { return slices.Contains(names, f.Names()[0]) })
}
