// Package screen reads what a command has printed at a terminal, as an operator would.
package screen

import (
	"regexp"
	"strings"
)

// Step is an item of the list on a screen.
type Step []Clause

// Clause is a command with the words that lead to it, or the words after the last command.
type Clause struct{ Text, Command string }

// IsConditional reports whether the step applies only in a case that the reader has to recognize.
func (s Step) IsConditional() bool {
	return strings.HasPrefix(s[0].Text, "If ") || strings.HasPrefix(s[0].Text, "Only if ")
}

var (
	number = regexp.MustCompile(`^ *\d+\. `)
	// beforeOnlyStep ends where a single step begins, which has no number.
	beforeOnlyStep = regexp.MustCompile(`(?s)^.*(\n\n|what to do: )`)
)

// StepsOn returns the first numbered list of a screen, or else its last paragraph. A command is a line that is indented
// further than its step's text.
func StepsOn(screen string) (steps []Step) {
	screen = exitStatus.ReplaceAllString(screen, "")
	margin := 0
	for line := range strings.SplitSeq(screen, "\n") {
		switch label := number.FindString(line); {
		case label != "" && (len(steps) == 0 || strings.TrimSpace(label) != "1."):
			margin = len(label)
			steps = append(steps, Step{{Text: line[margin:]}})
		case len(steps) == 0:
		case indentOf(line) < margin:
			return steps
		default:
			last := len(steps) - 1
			steps[last] = steps[last].with(line[margin:])
		}
	}

	before := beforeOnlyStep.FindString(screen)
	if len(steps) > 0 || before == "" {
		return steps
	}

	paragraph := screen[len(before):]
	only := Step{{}}
	for line := range strings.SplitSeq(paragraph, "\n") {
		only = only.with(line[min(indentOf(paragraph), indentOf(line)):])
	}
	return []Step{only}
}

func (s Step) with(line string) Step {
	if s[len(s)-1].Command != "" {
		s = append(s, Clause{})
	}

	last := &s[len(s)-1]
	if indentOf(line) > 0 {
		last.Command = strings.TrimSpace(line)
	} else {
		last.Text = OneLine(last.Text + " " + line)
	}
	return s
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// OneLine undoes the wrapping of a text.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
