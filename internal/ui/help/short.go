package help

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// -h shows a page of at most this size. --help and the man pages are complete.
const (
	ShortWidth = 80
	ShortLines = 40
)

// Layout says which pages are printed.
type Layout struct {
	Width   int
	IsShort bool
}

func (l Layout) width() int {
	if l.IsShort {
		return min(l.Width, ShortWidth)
	}
	return l.Width
}

// shortPage has the purpose of a command, its first examples, and as many flags as fit: first those that the usage and
// the examples name, and then its own in their order.
func shortPage(name string, c *cli.Command, global []cli.Flag) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s - %s\n", name, c.Usage)
	examples := firstExamples(c.Description)
	writeSection(&b, "Usage", strings.Split(cmp.Or(c.UsageText, name), "\n"))
	writeSection(&b, "Examples", examples)
	if subcommands := DocumentedCommands(c); len(subcommands) > 0 {
		writeCommands(&b, subcommands)
	}

	own := filter.Keep(c.Flags, func(f cli.Flag) bool { return f.(cli.VisibleFlag).IsVisible() })
	all := own
	if TakesGlobalOptions(c) {
		all = slices.Concat(without(global, c.Flags), own)
	}
	named := flagsMentionedIn(c.UsageText+"\n"+strings.Join(examples, "\n"), all)
	flags := slices.Concat(named, without(own, named))

	for ; ; flags = flags[:len(flags)-1] {
		page := strings.Builder{}
		page.WriteString(b.String())
		writeFlags(&page, "Options", flags)
		fmt.Fprintf(&page, "\nRun %s --help for the details and all options.\n", name)
		if len(flags) == 0 || rowsOf(reflow(page.String(), ShortWidth)) <= ShortLines {
			return page.String()
		}
	}
}

// firstExamples returns the first commands below the heading EXAMPLE or EXAMPLES of a description.
func firstExamples(description string) (examples []string) {
	const maxExamples = 3
	_, section, _ := strings.Cut(description, "EXAMPLE")
	isContinued := false
	for line := range strings.Lines(section) {
		command, isExample := strings.CutPrefix(strings.TrimSuffix(line, "\n"), exampleIndent)
		isComplete := len(examples) >= maxExamples && !isContinued
		if isComplete || (!isExample && len(examples) > 0) {
			break
		}
		if isExample {
			examples, isContinued = append(examples, command), strings.HasSuffix(command, `\`)
		}
	}
	return examples
}

func writeSection(b *strings.Builder, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(b, "\n%s:\n%s%s\n", strings.ToUpper(title), exampleIndent, strings.Join(lines, "\n"+exampleIndent))
	}
}

// rowsOf also counts the rows that a terminal adds for an example, which is never wrapped.
func rowsOf(page string) (rows int) {
	for line := range strings.Lines(page) {
		rows += 1 + max(len(line)-2, 0)/ShortWidth
	}
	return rows
}
