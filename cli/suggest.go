package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/format"
)

// suggestFlag adds the flag that was probably meant to an error of the flag library.
func suggestFlag(c *cli.Command, err error) error {
	name, unknown := strings.CutPrefix(err.Error(), "flag provided but not defined: -")
	if !unknown {
		return err
	}
	known := slices.DeleteFunc(slices.Clone(flagsOf(c.Root(), c)), func(f cli.Flag) bool { return !f.(cli.VisibleFlag).IsVisible() })
	return fmt.Errorf("%w%s", err, format.Suggestion("-", strings.TrimLeft(name, "-"), flagNames(known)))
}

func flagNames(flags []cli.Flag) []string {
	var names []string
	for _, f := range flags {
		names = append(names, f.Names()[0])
	}
	return names
}

// variablesOf returns the variables of the flags of a command and its subcommands.
func variablesOf(c *cli.Command) (names []string) {
	for _, f := range c.Flags {
		if name := variableOf(f); name != "" {
			names = append(names, name)
		}
	}
	for _, sub := range c.Commands {
		names = append(names, variablesOf(sub)...)
	}
	return names
}
