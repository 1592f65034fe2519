package main

import (
	"encoding/json"
	"regexp"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/faillog"
)

const module = "github.com/sttts/elastic-etcd/"

// action is the kind of an event. "go doc test2json" lists them all.
type action string

const (
	started     action = "run"
	paused      action = "pause"
	continued   action = "cont"
	passed      action = "pass"
	failed      action = "fail"
	skipped     action = "skip"
	buildOutput action = "build-output"
)

type event struct {
	Action                action
	Package, Test, Output string
	Key, Value            string // of an attribute
}

// parseEvent treats a line that is not JSON like a message of the compiler, so that it is shown.
func parseEvent(line string) (e event) {
	if err := json.Unmarshal([]byte(line), &e); err != nil {
		return event{Action: buildOutput, Output: line}
	}
	return e
}

var (
	// firstLine matches the beginning of a message.
	firstLine = regexp.MustCompile(`^(    \S+\.go:\d+:|panic: |fatal error: )`)
	// routine matches the first line of what the harness logs after every test.
	routine = regexp.MustCompile(regexp.QuoteMeta(faillog.Suffix) + `$| processor time:`)
)

// message contains the lines of one call of t.Log or t.Error. go test does not say which of the two it was.
type message []string

// test is a test, a subtest or, if it has no name, a whole package.
type test struct {
	pkg, name string
	state     action
	panicked  bool
	usage     usage
	output    []string
}

// results has all tests in the order in which they started.
type results struct {
	tests  []*test
	byName map[[2]string]*test
}

func newResults() *results { return &results{byName: map[[2]string]*test{}} }

// add records an event, and returns its test.
func (r *results) add(e event) *test {
	key := [2]string{e.Package, e.Test}
	t := r.byName[key]
	if t == nil {
		t = &test{pkg: strings.TrimPrefix(e.Package, module), name: e.Test}
		r.byName[key] = t
		r.tests = append(r.tests, t)
	}

	switch e.Action {
	case started, paused, continued, failed, skipped:
		t.state = e.Action
	case passed:
		t.state = passed
		t.output = nil
	default:
		t.output = append(t.output, e.Output)
	}

	t.usage = t.usage.plus(usageIn(e))
	t.panicked = t.panicked || strings.HasPrefix(e.Output, "panic: ") || strings.HasPrefix(e.Output, "fatal error: ")
	return t
}

// where returns the tests that meet a condition.
func (r *results) where(meets func(*test) bool) (tests []*test) {
	for _, t := range r.tests {
		if meets(t) {
			tests = append(tests, t)
		}
	}
	return tests
}

func (r *results) running() []*test {
	return r.where(func(t *test) bool { return t.isTopLevel() && (t.state == started || t.state == continued) })
}

func (t *test) String() string { return strings.TrimSpace(t.pkg + " " + t.name) }

func (t *test) isTopLevel() bool { return t.name != "" && !strings.Contains(t.name, "/") }

// contains reports whether other is t or one of its subtests.
func (t *test) contains(other *test) bool {
	return t.pkg == other.pkg && (t.name == "" || strings.HasPrefix(other.name+"/", t.name+"/"))
}

// messages returns what the test has logged, except for the routine messages of the harness.
func (t *test) messages() (messages []message) {
	isRoutine := true // drops the lines before the first message
	for _, line := range t.output {
		text := strings.TrimSpace(line)
		switch {
		case firstLine.MatchString(line):
			isRoutine = routine.MatchString(text)
			if !isRoutine {
				messages = append(messages, message{text})
			}
		case !isRoutine && text != "" && strings.HasPrefix(line, "        "):
			last := len(messages) - 1
			messages[last] = append(messages[last], text)
		}
	}

	return messages
}
