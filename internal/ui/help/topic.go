package help

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"
)

// optionsTopic is the page with all global flags: elastic-etcd help options.
const optionsTopic = "options"

// InstallAll gives every command its help page. To keep the main page short, that page shows only the global flags
// named in mainFlags. The topic "options" lists all of them.
func InstallAll(root *cli.Command, mainFlags []string) {
	for _, c := range root.Commands {
		install(root.Name, c, root.Flags)
	}
	root.CustomRootCommandHelpTemplate = lazyPage(root, func(original *cli.Command) string { return mainPage(original, mainFlags) })
	root.Commands = append(root.Commands, optionsCommand(root))
}

func mainPage(root *cli.Command, mainFlags []string) string {
	flags := slices.DeleteFunc(slices.Clone(root.Flags), func(f cli.Flag) bool { return !slices.Contains(mainFlags, f.Names()[0]) })
	commands := append(DocumentedCommands(root), &cli.Command{Name: "help", Usage: "show the help for a command, or all global options"})

	var b strings.Builder
	writeIntroduction(&b, root.Name, root)
	writeCommands(&b, root.Name, commands)
	writeFlags(&b, "Main options of setup", flags)
	fmt.Fprintf(&b, "\n%s\n%s\n", variablesUsage, globalUsage)
	return b.String()
}

// optionsCommand returns a command that consists only of a help page, because the flag library has no other way
// to define a help topic.
func optionsCommand(root *cli.Command) *cli.Command {
	options := cli.Command{Usage: "the flags that describe this host and its cluster", UsageText: root.Name + " [options] [COMMAND [options]]", Flags: root.Flags}
	c := &cli.Command{
		Name: optionsTopic, Hidden: true, Writer: root.Writer, OnUsageError: root.OnUsageError,
		Action: func(ctx context.Context, c *cli.Command) error { return cli.ShowCommandHelp(ctx, c.Root(), c.Name) },
	}
	c.CustomHelpTemplate = lazyPage(c, func(*cli.Command) string { return page("global options", &options, nil) })
	return c
}
