package cli

import (
	"context"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// withoutArguments wraps a command that takes no positional arguments.
func withoutArguments(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		if err := noArguments(c); err != nil {
			return err
		}
		return action(ctx, c)
	}
}

// noArguments returns a usage error if a command has positional arguments.
func noArguments(c *cli.Command) error {
	names := help.CommandNames(c)
	switch {
	case !c.Args().Present():
		return nil
	case len(names) > 1:
		return help.NoCommand(c, names)
	case pathOf(c) == "snapshot save": // etcdctl takes a file
		return exit.Usagef("%s takes no argument, because it names the file itself", c.FullName()).
			WithHintf("to choose the directory, pass --dir instead of %s", strconv.Quote(c.Args().First()))
	}
	return exit.Usagef("%s takes no argument, but got %q (see %[1]s --help)", c.FullName(), c.Args().First()).
		WithHint(flagForArguments(c))
}

// flagForArguments returns the flag that the positional arguments were probably meant for, or nil.
func flagForArguments(c *cli.Command) advice.Advice {
	args := c.Args().Slice()
	switch {
	case findFlag(c.Flags, "to") != nil && !c.IsSet("to") && len(args) == 1:
		return advice.Of("to name the version, pass %s", format.ShellWord("--to="+args[0]))
	case c.String("hosts") != "":
		var hosts strings.Builder
		hosts.WriteString(strings.Trim(c.String("hosts"), ","))
		for _, next := range args {
			hosts.WriteString("," + strings.Trim(next, ","))
		}
		return advice.Of("separate the hosts with commas, and without spaces: %s", format.ShellWord("--hosts="+hosts.String()))
	}
	return nil
}

// argument returns the only argument of a command.
func argument(c *cli.Command, what string) (string, error) {
	if c.Args().Len() != 1 {
		return "", exit.Usagef("%s takes one %s", c.FullName(), what)
	}
	return c.Args().First(), nil
}

// needsCommand is the action of a command that only groups subcommands. It runs if no known subcommand
// was given.
func needsCommand(_ context.Context, c *cli.Command) error {
	var names []string
	for _, sub := range c.Commands {
		if sub.Name != "help" {
			names = append(names, sub.Name)
		}
	}
	if c.Args().Present() {
		return help.NoCommand(c, names)
	}
	return exit.Usagef("%s needs a command: %s", c.FullName(), strings.Join(names, ", "))
}

// isFlag reports whether arg is the named flag, with one dash or two.
func isFlag(arg, name string) bool { return arg == "-"+name || arg == "--"+name }
