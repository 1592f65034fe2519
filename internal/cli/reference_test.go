package cli

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/filter"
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
	root := blankApp().root()
	page := referencePage{global: root.Flags, shared: sharedRows(root)}
	page.writeCommand(root.Name, root)
	page.WriteString("\n## Shared options\n")
	page.writeTable(page.shared)
	page.writeSubcommands(root.Name, root)
	return page.String()
}

type referencePage struct {
	strings.Builder
	global []cli.Flag
	shared []flagRow // described once, and only named by the commands
}

// flagRow is a flag as the reference shows it.
type flagRow struct{ name, value, byDefault, variable, usage string }

func rowsOf(flags []cli.Flag) (rows []flagRow) {
	for _, f := range flags {
		name, value, usage := help.Describe(f)
		rows = append(rows, flagRow{help.Dashed(name), value, help.Default(f), help.Variable(f), usage})
	}
	return rows
}

// minSharing is how many commands must have the same row before a link to it is worth the reader's detour.
const minSharing = 3

// sharedRows returns the rows that many commands have, sorted by name. A command refers to them by name alone, so of
// several rows with one name only the most frequent is shared.
func sharedRows(root *cli.Command) []flagRow {
	count, best := map[flagRow]int{}, map[string]flagRow{}
	for _, row := range rowsBelow(root) {
		count[row]++
		if count[row] >= minSharing && count[row] > count[best[row.name]] {
			best[row.name] = row
		}
	}
	return slices.SortedFunc(maps.Values(best), func(a, b flagRow) int { return strings.Compare(a.name, b.name) })
}

func rowsBelow(c *cli.Command) (rows []flagRow) {
	for _, sub := range help.DocumentedCommands(c) {
		for _, g := range help.FlagGroups(sub.Flags) {
			rows = append(rows, rowsOf(g.Flags)...)
		}
		rows = append(rows, rowsBelow(sub)...)
	}
	return rows
}

func (p *referencePage) writeSubcommands(name string, c *cli.Command) {
	for _, sub := range help.DocumentedCommands(c) {
		p.writeCommand(name+" "+sub.Name, sub)
		p.writeSubcommands(name+" "+sub.Name, sub)
	}
}

func (p *referencePage) writeCommand(name string, c *cli.Command) {
	fmt.Fprintf(p, "\n## `%s`\n\n%s%s.\n\n```text\n%s\n```\n", name, strings.ToUpper(c.Usage[:1]), c.Usage[1:], cmp.Or(c.UsageText, name))
	if c.Description != "" {
		fmt.Fprintf(p, "\n%s\n", strings.TrimSpace(indented.ReplaceAllStringFunc(c.Description, codeBlock)))
	}

	if len(help.DocumentedCommands(c)) > 0 {
		p.WriteString("\n| command | |\n|---|---|\n")
	}

	for _, sub := range help.DocumentedCommands(c) {
		fmt.Fprintf(p, "| `%s` | %s |\n", sub.Name, sub.Usage)
	}

	p.writeNames("Related [global options](#elastic-etcd)", rowsOf(slices.Concat(help.MentionedGlobalFlags(c, p.global))))
	for _, g := range help.FlagGroups(c.Flags) {
		if g.Title != "Options" {
			fmt.Fprintf(p, "\n### %s\n", g.Title)
		}
		rows := rowsOf(g.Flags)
		p.writeTable(filter.Drop(rows, p.isShared))
		p.writeNames("[Shared options](#shared-options)", filter.Keep(rows, p.isShared))
	}
}

func (p *referencePage) isShared(row flagRow) bool { return slices.Contains(p.shared, row) }

// indented matches the examples and tables of a help page.
var indented = regexp.MustCompile(`(?m)(^ {3}.*(\n|\z))+`)

func codeBlock(lines string) string {
	return "\n```sh" + strings.TrimRight(strings.ReplaceAll("\n"+lines, "\n   ", "\n"), "\n") + "\n```\n"
}

// writeNames names flags that are described elsewhere on the page. packaging/man.sh recognizes the link in the title.
func (p *referencePage) writeNames(title string, rows []flagRow) {
	var names []string
	for _, row := range rows {
		names = append(names, code(row.name))
	}
	if len(names) > 0 {
		fmt.Fprintf(p, "\n%s: %s.\n", title, strings.Join(names, ", "))
	}
}

// writeTable omits the column of the defaults or of the variables if it would be empty.
func (p *referencePage) writeTable(rows []flagRow) {
	if len(rows) == 0 {
		return
	}

	hasDefaults := slices.ContainsFunc(rows, func(row flagRow) bool { return row.byDefault != "" })
	hasVariables := slices.ContainsFunc(rows, func(row flagRow) bool { return row.variable != "" })
	line := func(flag, byDefault, variable, usage string) string {
		cells := []string{flag}
		if hasDefaults {
			cells = append(cells, byDefault)
		}
		if hasVariables {
			cells = append(cells, variable)
		}
		return "| " + strings.Join(append(cells, usage), " | ") + " |\n"
	}

	p.WriteString("\n" + line("flag", "default", "variable", ""))
	p.WriteString(strings.ReplaceAll(line("---", "---", "---", "---"), " ", ""))
	bars := strings.NewReplacer("|", "\\|")
	for _, row := range rows {
		flag := row.name
		if row.value != "" {
			flag += "=" + row.value
		}
		p.WriteString(line(code(bars.Replace(flag)), code(row.byDefault), code(row.variable), bars.Replace(row.usage)))
	}
}

func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}
