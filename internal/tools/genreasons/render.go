package main

import (
	"fmt"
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
			fmt.Fprintf(&b, "// %s\n%s Reason = %q\n", plainText(firstSentence(r.means)), r.constant, r.code)
		}
		b.WriteString(")\n")
	}

	source, err := format.Source([]byte(b.String()))
	if err != nil {
		return "", fmt.Errorf("format joiner/reasons.go: %w", err)
	}

	return string(source), nil
}

// decisionTable returns a table of rules for each situation.
func decisionTable(c *catalogue) string {
	var b strings.Builder
	for _, s := range c.situations {
		s.write(&b)
		if len(s.cases) > 0 {
			fmt.Fprintf(&b, "\nCases: %s.\n", links(s.cases, "[%[1]s](../../joiner/testdata/%[1]s.txt)"))
		}
		b.WriteString("\n| reason | when | what happens |\n|---|---|---|\n")
		for _, r := range s.rules {
			fmt.Fprintf(&b, "| [`%[1]s`](troubleshooting.md#%[1]s) | %s | %s |\n", r.reason.code, r.condition, r.result)
		}
	}
	return b.String()
}

// troubleshooting returns an overview of the families, and an entry for each reason with which the program can exit.
// All other reasons only report progress. They follow in one list, below the family that has no such entry.
func troubleshooting(c *catalogue, seen map[string][]outcome) string {
	var overview, entries, progress strings.Builder
	overview.WriteString("\n| family | what it means | reasons |\n|---|---|---|\n")
	for _, f := range c.families {
		failures := slices.DeleteFunc(slices.Clone(f.reasons), (*reason).isProgress)
		if len(failures) == 0 {
			f.write(&progress)
			continue
		}

		f.write(&entries)
		var codes []string
		for _, r := range failures {
			r.writeEntry(&entries, seen[r.code])
			codes = append(codes, r.code)
		}
		index := links(codes, "[`%[1]s`](#%[1]s)")
		fmt.Fprintf(&overview, "| [%s](#%s) | %s | %s |\n", f.title, anchor(f.title), f.about[0], index)
	}

	progress.WriteString("\n")
	for _, r := range c.reasons {
		if r.isProgress() {
			r.writeItem(&progress)
		}
	}

	return overview.String() + entries.String() + progress.String()
}

func (r *reason) isProgress() bool { return len(r.exits) == 0 }

func (s *section) write(b *strings.Builder) {
	fmt.Fprintf(b, "\n## %s\n", s.title)
	for _, paragraph := range s.about {
		fmt.Fprintf(b, "\n%s\n", paragraph)
	}
}

func (r *reason) writeEntry(b *strings.Builder, outcomes []outcome) {
	fmt.Fprintf(b, "\n### `%s`\n\nExit %s. %s\n", r.code, strings.Join(r.exits, " or "), r.means)
	if o, ok := r.sample(outcomes); ok {
		fmt.Fprintf(b, "\n```text\n%s\n```\n", o.logLine())
	}
	if len(r.remedies) > 0 {
		fmt.Fprintf(b, "\n- %s\n", strings.Join(r.remedies, "\n- "))
	}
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

var (
	markdownLink = regexp.MustCompile(`\[([^]]*)\]\([^)]*\)`)
	notInAnchor  = regexp.MustCompile(`[^a-z0-9 -]`)
)

// anchor returns the anchor that GitHub gives a heading.
func anchor(title string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}

func plainText(markdown string) string {
	return strings.ReplaceAll(markdownLink.ReplaceAllString(markdown, "$1"), "`", "")
}

func firstSentence(text string) string {
	if first, _, more := strings.Cut(text, ". "); more {
		return first + "."
	}
	return text
}
