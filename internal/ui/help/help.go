// Package help formats the help pages of package cli, completes command lines for the shells, and
// rewords the errors of the flag library (urfave/cli). On its own, that library would print every
// global flag on every page, and would not complete the values of flags.
package help

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

const (
	// Width is the maximum length of a line on a help page.
	Width = 100
	// helpColumn is where the descriptions of flags start.
	helpColumn = 33

	// GlobalOptions appears in the usage line of each command that accepts the global flags.
	GlobalOptions = "[global options]"
)

// install gives a command and its subcommands their help pages. The flag library would print all
// global flags on each page, in lines of any length. It ignores the custom page of a command that
// has visible subcommands, so install hides them.
func install(parent string, c *cli.Command, global []cli.Flag, l Layout) {
	name := parent + " " + c.Name
	c.CustomHelpTemplate = lazyPage(c, l, func(original *cli.Command) string {
		if l.IsShort {
			return shortPage(name, original, global)
		}
		return page(name, original, global)
	})
	if len(c.Commands) == 0 {
		c.CommandNotFound = showOwnPage
	}

	for _, sub := range c.Commands {
		install(name, sub, global, l)
		sub.Hidden = true
	}
}

// showOwnPage answers COMMAND ARGUMENT --help, in which the flag library takes the argument for a subcommand.
func showOwnPage(_ context.Context, c *cli.Command, _ string) {
	cli.HelpPrinter(c.Root().Writer, c.CustomHelpTemplate, c)
}

// lazyPage returns a help template that lays out the page only when it is printed, because most runs
// print no help. The page shows a copy of the command, because the flag library later adds flags and
// commands of its own.
func lazyPage(c *cli.Command, l Layout, layOut func(original *cli.Command) string) string {
	original := *c
	c.Metadata = map[string]any{"page": func() string { return reflow(layOut(&original), l.width()) }, argumentsKey: c.Metadata[argumentsKey]}
	return "{{call .Metadata.page}}"
}

// DocumentedCommands returns the subcommands that are meant for people, which are those with a usage text.
// The field Hidden cannot be used for that, because install sets it on all subcommands.
func DocumentedCommands(c *cli.Command) []*cli.Command {
	return filter.Keep(c.Commands, func(sub *cli.Command) bool { return sub.Usage != "" })
}

// page lays out the usage, the description, the subcommands and the flags of a command.
func page(name string, c *cli.Command, global []cli.Flag) string {
	var b strings.Builder
	writeIntroduction(&b, name, c)
	if subcommands := DocumentedCommands(c); len(subcommands) > 0 {
		writeCommands(&b, subcommands)
		fmt.Fprintf(&b, "\nRun %s COMMAND --help for more about a command.\n", name)
		for _, sub := range subcommands {
			writeFlags(&b, "Options of "+sub.Name+" in the example", exampleFlags(name, c, sub))
		}
		if len(c.Flags) == 0 {
			return b.String()
		}
	}

	inUsage, inDescription := MentionedGlobalFlags(c, global)
	writeFlags(&b, "Main options", inUsage)
	for _, g := range FlagGroups(c.Flags) {
		writeFlags(&b, g.Title, g.Flags)
	}

	writeFlags(&b, "Related global options", inDescription)
	if slices.ContainsFunc(c.Flags, func(f cli.Flag) bool { return Variable(f) != "" }) {
		fmt.Fprintf(&b, "\n%s\n", variablesUsage)
	}

	if slices.ContainsFunc(c.Flags, func(f cli.Flag) bool { return irregularVariable(f) != "" }) {
		fmt.Fprintf(&b, "%s\n", bracketsUsage)
	}

	if TakesGlobalOptions(c) {
		fmt.Fprintf(&b, "%s\n", globalUsage)
	}

	return b.String()
}

func writeIntroduction(b *strings.Builder, name string, c *cli.Command) {
	fmt.Fprintf(b, "%s - %s\n\nUSAGE:\n   %s\n", name, c.Usage, strings.ReplaceAll(cmp.Or(c.UsageText, name), "\n", "\n   "))
	if c.Description != "" {
		fmt.Fprintf(b, "\n%s\n", c.Description)
	}
}

const (
	variablesUsage = "Environment variables can set flags too: for example, ELASTIC_ETCD_DATA_DIR sets --data-dir."
	bracketsUsage  = "A variable whose name does not follow this pattern is shown in [brackets]."
	globalUsage    = "Run elastic-etcd help " + optionsTopic + " to see all global options."
)

func writeFlags(b *strings.Builder, title string, flags []cli.Flag) {
	if len(flags) == 0 {
		return
	}
	fmt.Fprintf(b, "\n%s:\n", strings.ToUpper(title))
	for _, f := range flags {
		b.WriteString(helpLines(f))
	}
}

// GroupCommands sets the heading under which the help lists the commands, and returns them.
func GroupCommands(title string, commands ...*cli.Command) []*cli.Command {
	for _, c := range commands {
		c.Category = title
	}
	return commands
}

// writeCommands lists the commands under their headings. A command without a heading is listed under
// the previous one.
func writeCommands(b *strings.Builder, commands []*cli.Command) {
	var last string
	for _, c := range commands {
		if title := cmp.Or(c.Category, last, "Commands"); title != last {
			fmt.Fprintf(b, "\n%s:\n", strings.ToUpper(title))
			last = title
		}
		fmt.Fprintf(b, "   %-13s  %s\n", c.Name, c.Usage)
	}
}

// TakesGlobalOptions reports whether a command accepts the flags of the root command.
func TakesGlobalOptions(c *cli.Command) bool { return strings.Contains(c.UsageText, GlobalOptions) }

// flagGroup is a list of flags that share a heading.
type flagGroup struct {
	Title string
	Flags []cli.Flag
}

// Group sets the title under which the help lists the flags, and returns them.
func Group(title string, flags ...cli.Flag) []cli.Flag {
	for _, f := range flags {
		f.(cli.CategorizableFlag).SetCategory(title)
	}
	return flags
}

// FlagGroups returns the visible flags grouped by heading, in the order of their definition.
func FlagGroups(flags []cli.Flag) []flagGroup {
	var groups []flagGroup
	for _, f := range flags {
		if !f.(cli.VisibleFlag).IsVisible() {
			continue
		}
		title := cmp.Or(f.(cli.CategorizableFlag).GetCategory(), "Options")
		i := slices.IndexFunc(groups, func(g flagGroup) bool { return g.Title == title })
		if i < 0 {
			i = len(groups)
			groups = append(groups, flagGroup{Title: title})
		}
		groups[i].Flags = append(groups[i].Flags, f)
	}

	return groups
}

// helpLines returns a flag's entry on a help page. A long name gets a line of its own.
func helpLines(f cli.Flag) string {
	flag, usage := flagHelp(f)
	lines := wrapText(usage, Width-helpColumn)
	left := "   " + flag
	indent := strings.Repeat(" ", helpColumn)
	if len(left) > helpColumn-2 {
		left += "\n" + indent
	}
	return fmt.Sprintf("%-*s%s\n", helpColumn, left, strings.Join(lines, "\n"+indent))
}

// flagHelp returns a flag with the placeholder for its value, and its usage text with the default
// and the variable.
func flagHelp(f cli.Flag) (flag, usage string) {
	name, value, usage := Describe(f)
	if text := Default(f); text != "" && !strings.Contains(usage, "default:") {
		usage += " (default: " + text + ")"
	}
	if v := irregularVariable(f); v != "" {
		usage += " [" + v + "]"
	}
	return strings.TrimSpace(Dashed(name) + " " + value), usage
}

// Dashed returns the name of a flag as it is printed: with two dashes, or with one if it is a letter.
func Dashed(name string) string {
	if len(name) == 1 {
		return "-" + name
	}
	return "--" + name
}

// wrapText breaks a text into lines of at most width bytes.
func wrapText(text string, width int) []string {
	lines := []string{""}
	for word := range strings.FieldsSeq(text) {
		last := &lines[len(lines)-1]
		switch {
		case *last == "":
			*last = word
		case len(*last)+1+len(word) <= width:
			*last += " " + word
		default:
			lines = append(lines, word)
		}
	}

	return lines
}

// placeholder matches the word in backquotes that names a flag's value in its usage text.
var placeholder = regexp.MustCompile("`([^`]+)`")

// Describe returns the name of a flag, the placeholder for its value, and its usage text.
func Describe(f cli.Flag) (name, value, usage string) {
	usage = f.(cli.DocGenerationFlag).GetUsage()
	if word := placeholder.FindStringSubmatch(usage); word != nil {
		value = valueWord(word[1])
		usage = strings.Replace(usage, word[0], word[1], 1)
	} else if _, is := f.(*cli.DurationFlag); is {
		value = "DURATION"
	}
	return f.Names()[0], value, strings.TrimPrefix(usage, value+": ") // a list of values
}

// valueWord writes a placeholder in capitals. A list of values stays as it is.
func valueWord(word string) string {
	if strings.ContainsAny(word, "|=") {
		return word
	}
	return strings.ToUpper(word)
}

// Default returns the default of a flag, "" for none.
func Default(f cli.Flag) string {
	switch f := f.(type) {
	case *cli.StringFlag:
		return f.Value
	case *cli.BoolFlag:
		return strings.TrimPrefix(fmt.Sprint(f.Value), "false")
	case *cli.DurationFlag:
		return shortDuration(f.Value)
	}
	if doc := f.(cli.DocGenerationFlag); doc.IsDefaultVisible() {
		return cmp.Or(doc.GetDefaultText(), doc.GetValue())
	}
	return ""
}

// shortDuration writes 5m instead of 5m0s, and nothing for zero.
func shortDuration(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}

// Variable returns the variable of a flag, "" for none.
func Variable(f cli.Flag) string {
	return strings.Join(f.(cli.DocGenerationFlag).GetEnvVars(), " ")
}

// irregularVariable returns the variable of a flag if its name does not follow from the flag.
func irregularVariable(f cli.Flag) string {
	if v := Variable(f); v != environ.OfFlag(f.Names()[0]) {
		return v
	}
	return ""
}

// optionsTopic is the page with all global flags: elastic-etcd help options.
const optionsTopic = "options"

// InstallAll gives every command its help page. The global flags have a page of their own, to keep the main one short.
func InstallAll(root *cli.Command, l Layout) {
	for _, c := range root.Commands {
		install(root.Name, c, root.Flags, l)
	}
	root.CustomRootCommandHelpTemplate = lazyPage(root, l, func(original *cli.Command) string {
		return mainPage(original, l.IsShort)
	})
	root.Commands = append(root.Commands, optionsCommand(root, l))
}

// mainPage begins with the commands. Only programs and experts need the last group, so it has just their names.
func mainPage(root *cli.Command, isShort bool) string {
	commands := DocumentedCommands(root)
	advanced := commands[len(commands)-1].Category
	isAdvanced := func(c *cli.Command) bool { return c.Category == advanced }

	var b strings.Builder
	fmt.Fprintf(&b, "%s - %s\n", root.Name, root.Usage)
	writeCommands(&b, filter.Drop(commands, isAdvanced))
	if isShort {
		fmt.Fprintf(&b, "\nRun %[1]s COMMAND -h for an example, and %[1]s --help for more.\n", root.Name)
		return b.String()
	}

	names := format.Join(filter.Keep(commands, isAdvanced), ", ", func(c *cli.Command) string { return c.Name })
	writeSection(&b, advanced, []string{names})
	writeSection(&b, "Usage", []string{root.UsageText})
	fmt.Fprintf(&b, "\n%s\n", root.Description)
	fmt.Fprintf(&b, "\nRun %s COMMAND -h for an example, or COMMAND --help for everything.\n%s\n", root.Name, globalUsage)
	return b.String()
}

// optionsCommand returns a command that consists only of a help page, because the flag library has no other way
// to define a help topic.
func optionsCommand(root *cli.Command, l Layout) *cli.Command {
	options := cli.Command{Usage: "the flags that describe this host and its cluster", UsageText: root.Name + " [options] [COMMAND [options]]", Flags: root.Flags}
	c := &cli.Command{
		Name:         optionsTopic,
		Hidden:       true,
		Writer:       root.Writer,
		OnUsageError: root.OnUsageError,
		Action:       func(ctx context.Context, c *cli.Command) error { return cli.ShowCommandHelp(ctx, c.Root(), c.Name) },
	}
	c.CustomHelpTemplate = lazyPage(c, l, func(*cli.Command) string { return page("global options", &options, nil) })
	return c
}
