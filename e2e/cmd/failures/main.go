// Failures reads the output of go test -json, and prints the last messages of each failed test. All of
// them together fit into the end of a log, which is all that some CI systems show.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

const (
	maxLines = 16 // shared by all tests, but each gets at least one
	maxWidth = 400
)

var (
	// firstLine matches the beginning of a message.
	firstLine = regexp.MustCompile(`^(    \S+\.go:\d+:|panic: |fatal error: )`)
	// routine matches the first line of what the harness logs before and after every test.
	routine = regexp.MustCompile(`, end of the log:$| processor time:| seconds for a slot$`)
)

// message contains the lines of one call of t.Log or t.Error. go test does not say which of the two it was.
type message []string

type test struct {
	suite    string // the import path of its package
	name     string
	messages []message
}

func main() {
	failed, err := read(os.Stdin)
	for _, t := range failed {
		fmt.Println(strings.Join(t.summary(maxLines/len(failed)), "\n"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "failures:", err)
		os.Exit(1)
	}
}

// read returns the failed tests that have no failed subtest, and those that have panicked.
func read(r io.Reader) (failed []*test, err error) {
	tests := map[[2]string]*test{}
	for events := json.NewDecoder(r); ; {
		var e struct{ Action, Package, Test, Output string }
		if err := events.Decode(&e); errors.Is(err, io.EOF) {
			return failed, nil
		} else if err != nil {
			return failed, err
		}
		key := [2]string{e.Package, e.Test}
		if tests[key] == nil {
			tests[key] = &test{suite: e.Package, name: e.Test}
		}
		t := tests[key]
		t.add(e.Output)
		panics := strings.HasPrefix(e.Output, "panic: ") || strings.HasPrefix(e.Output, "fatal error: ")
		isNewFailure := e.Action == "fail" && !slices.ContainsFunc(failed, t.contains)
		if panics || isNewFailure {
			failed = append(slices.DeleteFunc(failed, func(other *test) bool { return other == t }), t)
		}
	}
}

// contains reports whether other is t or one of its subtests. A test without a name stands for the whole package.
func (t *test) contains(other *test) bool {
	if t.suite != other.suite {
		return false
	}
	return t.name == "" || strings.HasPrefix(other.name+"/", t.name+"/")
}

func (t *test) add(line string) {
	text := strings.TrimSpace(line)
	switch last := len(t.messages) - 1; {
	case firstLine.MatchString(line):
		t.messages = append(t.messages, message{text})
	case last >= 0 && text != "" && strings.HasPrefix(line, "        "):
		t.messages[last] = append(t.messages[last], text)
	}
}

// summary returns up to n lines, and at least one. They are the first lines of the last messages, followed by the end
// of the very last message, which is where elastic-etcd gives its reason.
func (t *test) summary(n int) []string {
	messages := slices.DeleteFunc(slices.Clone(t.messages), func(m message) bool { return routine.MatchString(m[0]) })
	if len(messages) == 0 {
		return []string{"FAIL " + cmp.Or(t.name, t.suite)}
	}
	n = max(n, 1)
	var lines []string
	for _, m := range tail(messages, min(3, (n+1)/2)) {
		lines = append(lines, m[0])
	}
	lines = append(lines, tail(messages[len(messages)-1][1:], n-len(lines))...)
	for i, line := range lines {
		prefix := "    "
		if i == 0 {
			prefix = "FAIL " + cmp.Or(t.name, t.suite) + ": "
		}
		lines[i] = fmt.Sprintf("%s%.*s", prefix, maxWidth, line)
	}
	return lines
}

func tail[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
