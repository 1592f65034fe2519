package gallery

import (
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// step is an item of the list on a screen.
type step []clause

// clause is a command with the words that lead to it, or the words after the last command.
type clause struct{ text, command string }

func (s step) isConditional() bool {
	return strings.HasPrefix(s[0].text, "If ") || strings.HasPrefix(s[0].text, "Only if ")
}

var (
	number = regexp.MustCompile(`^ *\d+\. `)
	// beforeOnlyStep ends where a single step begins, which has no number.
	beforeOnlyStep = regexp.MustCompile(`(?s)^.*(\n\n|what to do: )`)
)

// stepsOn returns the first numbered list of a screen, or else its last paragraph. A command is a line that is indented
// further than its step's text.
func stepsOn(screen string) (steps []step) {
	screen = exitStatus.ReplaceAllString(screen, "")
	margin := 0
	for line := range strings.SplitSeq(screen, "\n") {
		switch label := number.FindString(line); {
		case label != "" && (len(steps) == 0 || strings.TrimSpace(label) != "1."):
			margin = len(label)
			steps = append(steps, step{{text: line[margin:]}})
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
	only := step{{}}
	for line := range strings.SplitSeq(paragraph, "\n") {
		only = only.with(line[min(indentOf(paragraph), indentOf(line)):])
	}
	return []step{only}
}

func (s step) with(line string) step {
	if s[len(s)-1].command != "" {
		s = append(s, clause{})
	}

	last := &s[len(s)-1]
	if indentOf(line) > 0 {
		last.command = strings.TrimSpace(line)
	} else {
		last.text = oneLine(last.text + " " + line)
	}
	return s
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

func TestStepsOn(t *testing.T) {
	for screen, want := range map[string][]step{
		"Down\n\n1. Start\n   it:\n     start\n   Then:\n     look\n2. Wait.\n[exit status 3]": {
			{{"Start it:", "start"}, {"Then:", "look"}}, {{"Wait.", ""}},
		},
		"Risks\n  1. First:\n       a\n\n  1. Other:\n       b": {{{"First:", "a"}}},
		"Down\n\nStart it:\n  start\n  look":                    {{{"Start it:", "start"}, {"", "look"}}},
		"error: down\nwhat to do: run:\n  start":                {{{"run:", "start"}}},
		"All is well":                                           nil,
	} {
		if got := stepsOn(screen); !reflect.DeepEqual(got, want) {
			t.Errorf("the steps of\n%s\nare %q, want %q", screen, got, want)
		}
	}
}
