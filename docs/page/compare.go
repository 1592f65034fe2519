package page

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// omitted is the line with which a page stands for any number of omitted lines.
const omitted = "..."

// masks hide what differs from run to run. They apply in this order.
var masks = []struct {
	what *regexp.Regexp
	with string
}{
	{regexp.MustCompile(`\d{4}-\d\d-\d\d[ T][\d:]{8}(Z| [A-Z+\d-]+)|\d{8}T\d{6}Z`), "<date>"},
	{regexp.MustCompile(`^[\d:]{8}\.\d{3} `), "<log> "},
	{regexp.MustCompile(`\b(\d{4}-\d\d-\d\d |[A-Z][a-z]{2} \d\d? )?\d\d:\d\d(:\d\d(\.\d{3})?)?\b( UTC)?`), "<date>"},
	{regexp.MustCompile(`\b\d+(\.\d+){3}\b|discovery\.example\.org`), "<address>"},
	{regexp.MustCompile(`\b[0-9a-f]{8,32}\b`), "<id>"},
	{regexp.MustCompile(`\bn\d\b`), "<name>"},
	{regexp.MustCompile(`/var/lib/etcd(/default)?`), "<data>"},
	{regexp.MustCompile(`\b(less than )?(\d+m)?[\d.]+ ?m?s\b|\b(\d+|less than a) (second|minute)s?\b`), "<duration>"},
	{regexp.MustCompile(`[\d.]+ [kMG]B`), "<size>"},
	{regexp.MustCompile(`\b(3\.\d)\.\d+`), "$1.<patch>"},
	{regexp.MustCompile(`(\b(?:term|entry|match|[Rr]evision) |--at=)\d+`), "$1<number>"},
	{regexp.MustCompile(`-r\d+\.db`), "-r<number>.db"},
	{regexp.MustCompile(`\b\d+ (put|delete) `), "<number> $1 "},                               // a row of snapshot log
	{regexp.MustCompile(`(log stalled, )?\d+ entr(y|ies) behind`), "<number> entries behind"}, // depends on the number of observations
	{regexp.MustCompile(`(member <id> at [^ ,]+)(, member <id> at [^ ,]+)+`), "$1"},           // the witnesses that answered in time
}

// memberRow is a line of a table that is sorted by ID.
var memberRow = regexp.MustCompile(`^(member )?<id> `)

// Check fails the test if Compare finds a difference.
func (b Block) Check(t testing.TB, got string) {
	t.Helper()
	if err := b.Compare(got); err != nil {
		t.Error(err)
	}
}

// Compare returns an error if the block does not show this output. It ignores:
//   - what the masks hide, the width of columns, and the order of members,
//   - the lines for which the page has a line "...",
//   - further lines of the log: a slow host waits and retries more often.
func (b Block) Compare(got string) error {
	want := masked(b.Output)
	if left := unmatched(want, masked(got)); left > 0 {
		return fmt.Errorf("%s differs from the real output at\n%s\nThe real output is:\n%s", b.Place, want[len(want)-left], got)
	}
	return nil
}

// Mask joins a text into one line, and hides what differs from run to run, such as IDs, times and sizes.
func Mask(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	for _, m := range masks {
		text = m.what.ReplaceAllString(text, m.with)
	}
	return text
}

// masked returns the lines to compare. The last one marks the end.
func masked(text string) []string {
	var lines []string
	table := 0 // where the current rows of members start
	for line := range strings.Lines(strings.TrimSpace(text)) {
		line = Mask(line)
		lines = append(lines, line)
		if !memberRow.MatchString(line) {
			table = len(lines)
		}
		slices.Sort(lines[table:])
	}
	return append(lines, "<end>")
}

// unmatched returns how many of the wanted lines remain after the longest match.
func unmatched(want, got []string) int {
	switch {
	case len(want) == 0 || len(got) == 0:
		return len(want)
	case want[0] == omitted:
		return min(unmatched(want[1:], got), unmatched(want, got[1:]))
	case want[0] == got[0]:
		return unmatched(want[1:], got[1:])
	case strings.HasPrefix(got[0], "<log> "):
		return unmatched(want, got[1:])
	}
	return len(want)
}
