package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// The failures together must fit into the end of a log, which is all that some CI systems show.
const (
	maxLines = 16 // shared by all failed tests, but each gets at least one
	maxWidth = 400
)

// writeSkips lists the skipped tests by their reason.
func (r *results) writeSkips(w io.Writer) {
	byReason := map[string][]*test{}
	for _, t := range r.ended(skipped) {
		reason := t.skipReason()
		byReason[reason] = append(byReason[reason], t)
	}
	if len(byReason) > 0 {
		fmt.Fprintln(w, "\nSkipped:")
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		fmt.Fprintf(w, "  %.*s\n      %s\n", maxWidth, reason, someNames(byReason[reason]))
	}
}

// skipReason returns the message of t.Skip, which is the last one of a test.
func (t *test) skipReason() string {
	messages := t.messages()
	if len(messages) == 0 {
		return "no reason given"
	}
	_, reason, _ := strings.Cut(messages[len(messages)-1][0], ": ") // drops the file and the line
	return strings.TrimPrefix(strings.TrimPrefix(reason, "NOT TESTED: "), "SKIPPED: ")
}

func (r *results) writeFailures(w io.Writer) {
	failures := r.failures()
	if len(failures) > 0 {
		fmt.Fprintln(w)
	}
	for _, t := range failures {
		fmt.Fprintln(w, strings.Join(t.lastMessages(maxLines/len(failures)), "\n"))
	}
}

// failures returns the tests that have panicked, and the failed ones in which no subtest explains the failure.
func (r *results) failures() []*test {
	all := r.where(func(t *test) bool { return t.state == failed || t.panicked })
	return filter.Drop(all, func(t *test) bool {
		hasFailedSubtest := slices.ContainsFunc(all, func(other *test) bool { return other != t && t.contains(other) })
		return hasFailedSubtest && !t.panicked
	})
}

// lastMessages returns up to n lines, and at least one. They are the first lines of the last messages, followed by the end
// of the very last message, which is where elastic-etcd gives its reason.
func (t *test) lastMessages(n int) []string {
	messages := t.messages()
	if len(messages) == 0 {
		return []string{"FAIL " + t.String()}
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
			prefix = "FAIL " + t.String() + ": "
		}
		lines[i] = fmt.Sprintf("%s%.*s", prefix, maxWidth, line)
	}

	return lines
}

func (r *results) writeTotals(w io.Writer) {
	fmt.Fprintf(w, "\n%d passed, %d failed, %d skipped\n", len(r.ended(passed)), len(r.failures()), len(r.ended(skipped)))
}

// ended returns the tests and subtests with a result.
func (r *results) ended(result action) []*test {
	return r.where(func(t *test) bool { return t.name != "" && t.state == result })
}

// someNames names the first three tests, and counts the others.
func someNames(tests []*test) string {
	var names []string
	for _, t := range tests[:min(3, len(tests))] {
		names = append(names, t.name)
	}
	if more := len(tests) - len(names); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}

func tail[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
