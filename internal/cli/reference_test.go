package cli

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ui/help"
)

var update = flag.Bool("update", false, "write docs/reference/commands.md")

// TestReference: docs/reference/commands.md lists the commands, flags and variables of the
// command line. -update writes its tables.
func TestReference(t *testing.T) {
	const file = "../../docs/reference/commands.md"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	before, rest, found := strings.Cut(string(page), "<!-- generated -->\n")
	_, after, ended := strings.Cut(rest, "<!-- end -->\n")
	if !found || !ended {
		t.Fatalf("%s has no generated part", file)
	}

	want := before + "<!-- generated -->\n" + reference() + "<!-- end -->\n" + after
	switch {
	case *update:
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	case want != string(page):
		t.Errorf("%s is not what the command line has, run: go test ./internal/cli -run TestReference -update", file)
	}
}

// reference returns the generated part: a section for each command.
func reference() string {
	var b strings.Builder
	root := blankApp().root()
	writeCommand(&b, root.Name, root)
	return b.String()
}

func writeCommand(b *strings.Builder, name string, c *cli.Command) {
	fmt.Fprintf(b, "\n## `%s`\n\n%s%s.\n\n```text\n%s\n```\n", name, strings.ToUpper(c.Usage[:1]), c.Usage[1:], cmp.Or(c.UsageText, name))
	if c.Description != "" {
		fmt.Fprintf(b, "\n%s\n", strings.TrimSpace(indented.ReplaceAllStringFunc(c.Description, codeBlock)))
	}

	if help.TakesGlobalOptions(c) && len(help.DocumentedCommands(c)) == 0 {
		b.WriteString("\nThe global options are the flags of `elastic-etcd` itself, except those under Output.\n")
	}

	if len(help.DocumentedCommands(c)) > 0 {
		b.WriteString("\n| command | |\n|---|---|\n")
	}

	for _, sub := range help.DocumentedCommands(c) {
		fmt.Fprintf(b, "| `%s` | %s |\n", sub.Name, sub.Usage)
	}

	writeFlags(b, c)
	for _, sub := range help.DocumentedCommands(c) {
		writeCommand(b, name+" "+sub.Name, sub)
	}
}

// indented matches the examples and tables of a help page.
var indented = regexp.MustCompile(`(?m)(^ {3}.*(\n|\z))+`)

func codeBlock(lines string) string {
	return "\n```sh" + strings.TrimRight(strings.ReplaceAll("\n"+lines, "\n   ", "\n"), "\n") + "\n```\n"
}

func writeFlags(b *strings.Builder, c *cli.Command) {
	for _, g := range help.FlagGroups(c.Flags) {
		if g.Title != "Options" {
			fmt.Fprintf(b, "\n### %s\n", g.Title)
		}
		writeFlagTable(b, g.Flags)
	}
	if global := slices.Concat(help.MentionedGlobalFlags(c, blankApp().root().Flags)); len(global) > 0 {
		b.WriteString("\nRelated global options:\n")
		writeFlagTable(b, global)
	}
}

func writeFlagTable(b *strings.Builder, flags []cli.Flag) {
	b.WriteString("\n| flag | default | variable | |\n|---|---|---|---|\n")
	for _, f := range flags {
		b.WriteString(flagRow(f))
	}
}

func flagRow(f cli.Flag) string {
	name, value, usage := help.Describe(f)
	name = help.Dashed(name)
	if value != "" {
		name += "=" + value
	}
	bars := strings.NewReplacer("|", "\\|")
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", bars.Replace(name), code(help.Default(f)), code(help.Variable(f)), bars.Replace(usage))
}

func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}
