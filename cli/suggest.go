package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/environ"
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

// variables returns the names of all variables of elastic-etcd.
func variables() []string {
	names := []string{environ.Password, environ.DiscoverySecret}
	for _, c := range commands((&app{}).root()) {
		for _, f := range c.Flags {
			names = append(names, variableOf(f))
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

func commands(c *cli.Command) []*cli.Command {
	all := []*cli.Command{c}
	for _, sub := range c.Commands {
		all = append(all, commands(sub)...)
	}
	return all
}
