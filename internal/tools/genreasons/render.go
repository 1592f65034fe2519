package main

import (
	"fmt"
	"go/doc/comment"
	"go/format"
	"regexp"
	"slices"
	"strings"
)

// constants returns joiner/reasons.go.
func constants(c *catalogue) (string, error) {
	var b strings.Builder
	b.WriteString("// Code generated from internal/tools/genreasons/catalogue.txt. DO NOT EDIT.\n\npackage joiner\n")
	for _, f := range c.families {
		fmt.Fprintf(&b, "\n// Reasons of the family %q in docs/reference/troubleshooting.md.\nconst (\n", f.title)
		for _, r := range f.reasons {
			fmt.Fprintf(&b, "%s%s Reason = %q\n\n", r.comment(), r.constant, r.code)
		}
		b.WriteString(")\n")
	}

	source, err := format.Source([]byte(b.String()))
	if err != nil {
		return "", fmt.Errorf("format joiner/reasons.go: %w", err)
	}

	return string(source), nil
}

// comment returns the doc comment of the reason's constant: its meaning, and a list of its rules.
func (r *reason) comment() string {
	var b strings.Builder
	b.WriteString(plainText(r.means) + "\n\n")
	for _, rule := range r.rules {
		fmt.Fprintf(&b, "  - %s: %s. %s\n", rule.situations, rule.result, plainText(rule.condition))
	}

	printer := comment.Printer{TextPrefix: "// ", TextWidth: commentWidth}
	return string(printer.Text(new(comment.Parser).Parse(b.String())))
}

const commentWidth = 116

// decisionTable returns a table for each situation, with the results that continue the run first.
func decisionTable(c *catalogue) string {
	var b strings.Builder
	for _, s := range c.situations {
		s.write(&b)
		b.WriteString("\n| what happens | reasons |\n|---|---|\n")
		byStatus := func(a, b row) int { return strings.Compare(exitStatus(a.result), exitStatus(b.result)) }
		for _, row := range slices.SortedStableFunc(slices.Values(s.rows), byStatus) {
			var codes []string
			for _, r := range row.reasons {
				codes = append(codes, r.code)
			}
			fmt.Fprintf(&b, "| %s | %s |\n", row.result, links(codes, "[`%[1]s`](troubleshooting.md#%[1]s)"))
		}

		if len(s.cases) > 0 {
			fmt.Fprintf(&b, "\nCases: %s.\n", links(s.cases, "[%[1]s](../../joiner/testdata/%[1]s.txt)"))
		}
	}
	return b.String()
}

// troubleshooting returns an entry for each reason with which the program can exit. All other reasons only report
// progress. They follow in one list, below the family that has no such entry.
func troubleshooting(c *catalogue) string {
	var entries, progress strings.Builder
	for _, f := range c.families {
		failures := slices.DeleteFunc(slices.Clone(f.reasons), (*reason).isProgress)
		if len(failures) == 0 {
			f.write(&progress)
			continue
		}

		f.write(&entries)
		for _, r := range failures {
			r.writeEntry(&entries)
		}
	}

	progress.WriteString("\n")
	for _, r := range c.reasons {
		if r.isProgress() {
			r.writeItem(&progress)
		}
	}

	return entries.String() + progress.String()
}

func (r *reason) isProgress() bool { return len(r.exits) == 0 }

func (s *section) write(b *strings.Builder) {
	fmt.Fprintf(b, "\n## %s\n", s.title)
	for _, paragraph := range s.about {
		fmt.Fprintf(b, "\n%s\n", paragraph)
	}
}

func (r *reason) writeEntry(b *strings.Builder) {
	fmt.Fprintf(b, "\n### `%s`\n\nExit %s. %s\n", r.code, strings.Join(r.exits, " or "), r.means)
	fmt.Fprintf(b, "\n- %s\n", strings.Join(r.remedies, "\n- "))
}

// writeItem writes the reason as an item of a list. It has no heading, so links to its code need an explicit anchor.
func (r *reason) writeItem(b *strings.Builder) {
	text := strings.Join(append([]string{r.means}, r.remedies...), " ")
	fmt.Fprintf(b, "- <a id=\"%[1]s\"></a>`%[1]s`: %s\n", r.code, text)
}

// links formats each name by a pattern, and separates them with commas.
func links(names []string, pattern string) string {
	list := make([]string, len(names))
	for i, name := range names {
		list[i] = fmt.Sprintf(pattern, name)
	}
	return strings.Join(list, ", ")
}

var markdownLink = regexp.MustCompile(`\[([^]]*)\]\([^)]*\)`)

func plainText(markdown string) string {
	return strings.ReplaceAll(markdownLink.ReplaceAllString(markdown, "$1"), "`", "")
}
