package screen

import (
	"regexp"
	"strings"
	"testing"
)

const terminalRows = 24

var (
	// question ends what a person has to read before answering.
	question = regexp.MustCompile(`\[y/N\] y\n?`)
	// internals matches JSON, and the chains of Go's errors.
	internals = regexp.MustCompile(`\{"|rpc error|dial tcp|x509:|context deadline|(GET|POST|Get|Post) "?http`)
	// exitStatus is added by the transcript, and is not on the screen.
	exitStatus = regexp.MustCompile(`\n?\[exit status -?\d+\]$`)
)

// CheckForm checks that a screen has no internals, and that each part of it fits a terminal, unless it may be long.
func CheckForm(t *testing.T, screen string, isLong bool) {
	t.Helper()
	if found := internals.FindString(OneLine(screen)); found != "" {
		t.Errorf("the screen has %q, want only words for an operator", found)
	}

	for _, part := range question.Split(exitStatus.ReplaceAllString(screen, ""), -1) {
		if rows := strings.Count(part, "\n") + 1; rows > terminalRows && !isLong {
			t.Errorf("the screen has %d lines, want at most %d:\n%s", rows, terminalRows, part)
		}
	}
}

// LacksProgram reports whether the shell has not found the command of a screen.
func LacksProgram(screen string) bool { return strings.HasSuffix(screen, "[exit status 127]") }
