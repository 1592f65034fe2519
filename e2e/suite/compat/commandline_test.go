package compat

import (
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	library "github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/cli"
)

// andBelow is the suffix in the name of a group of flags or variables that a command passes on to its subcommands.
const andBelow = " and below"

// rootCommand returns the command tree that the flag library receives for --help. Unlike the help page, it includes the
// hidden flags, which units and old scripts use.
func rootCommand(t *testing.T) (root *library.Command) {
	t.Helper()
	defer func(print library.HelpPrinterFunc) { library.HelpPrinter = print }(library.HelpPrinter)
	library.HelpPrinter = func(_ io.Writer, _ string, command any) { root, _ = command.(*library.Command) }
	if code := cli.Run(t.Context(), []string{"elastic-etcd", "--help"}, nil, io.Discard, io.Discard); code != 0 || root == nil {
		t.Fatalf("elastic-etcd --help exits with %d, and shows the command %v", code, root)
	}
	return root
}

// addCommand adds the flags and subcommands of a command. It omits help, which the library adds to every command.
func (n names) addCommand(path string, c *library.Command) {
	for _, f := range c.Flags {
		n.addFlag(path, f)
	}
	for _, sub := range c.Commands {
		if sub.Name == "help" {
			continue
		}
		n.add("commands of "+path, sub.Names()...)
		if sub.Name != "completion" { // see shells
			n.addCommand(path+" "+sub.Name, sub)
		}
	}
}

// addFlag adds a flag. If the flag takes a value, "=" is appended to its name.
func (n names) addFlag(path string, f library.Flag) {
	if f.Names()[0] == "help" {
		return
	}

	doc, value := f.(library.DocGenerationFlag), ""
	if doc.TakesValue() {
		value = "="
	}

	if !f.(library.LocalFlag).IsLocal() {
		path += andBelow
	}

	for _, name := range f.Names() {
		n.add("flags of "+path, "--"+name+value)
	}

	n.add("variables of "+path, doc.GetEnvVars()...)
}

// inherit adds to each command the flags that it inherits from its parents, so that making a flag global does not count
// as a breaking change.
func (n names) inherit() {
	for _, group := range slices.Sorted(maps.Keys(n)) {
		parent, found := strings.CutPrefix(group, "commands of ")
		if !found {
			continue
		}
		for _, of := range []string{"flags of " + parent, "variables of " + parent} {
			n.add(of, n[of+andBelow]...)
			for _, sub := range n[group] {
				n.add(of+" "+sub+andBelow, n[of+andBelow]...)
				n.add(of+" "+sub, n[of+" "+sub+andBelow]...)
			}
		}
	}
}

// shells returns the shells for which there is a completion script.
func shells(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc([]string{"bash", "fish", "pwsh", "zsh"}, func(shell string) bool {
		return cli.Run(t.Context(), []string{"elastic-etcd", "completion", shell}, nil, io.Discard, io.Discard) != 0
	})
}
