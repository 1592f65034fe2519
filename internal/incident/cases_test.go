package incident

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the stories in testdata")

// recorded is a file of testdata: what was really done, what the hosts saw, and the stories of that.
type recorded struct {
	path, input, stories string
	cause                Cause
	culprits             []string
	spans                []Span
	members              []joiner.Member
}

const divider = "---\n"

func readCases(t *testing.T) (cases []recorded) {
	t.Helper()
	paths, _ := filepath.Glob("testdata/*.txt")
	if len(paths) == 0 {
		t.Fatal("no cases")
	}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		c := recorded{path: path}
		c.input, c.stories, _ = strings.Cut(string(content), divider)
		for line := range strings.Lines(c.input) {
			var span Span
			if truth, is := strings.CutPrefix(line, "truth: "); is {
				words := strings.Fields(truth)
				c.cause, c.culprits = Cause(words[0]), words[1:]
			} else if member, is := strings.CutPrefix(line, "member: "); is {
				words := strings.Fields(member)
				id, _ := joiner.ParseID(words[0])
				c.members = append(c.members, joiner.Member{ID: id, Name: words[1]})
			} else if err := json.Unmarshal([]byte(line), &span); err == nil {
				c.spans = append(c.spans, span)
			} else if strings.TrimSpace(line) != "" {
				t.Fatalf("%s: %v", path, err)
			}
		}
		cases = append(cases, c)
	}
	return cases
}

func text(incidents []Incident) string {
	var b strings.Builder
	for _, i := range incidents {
		fmt.Fprintf(&b, "%s %s: %s", i.Time.UTC().Format(time.TimeOnly), i.Cause, i.Summary)
		for _, flag := range []struct {
			set  bool
			text string
		}{{i.Exact, "exact"}, {i.Lasted > 0, about(i.Lasted).String()}, {i.Ongoing, "ongoing"}, {i.Election, "election"}} {
			if flag.set {
				fmt.Fprintf(&b, " [%s]", flag.text)
			}
		}
		b.WriteString("\n")
		for _, line := range i.Evidence {
			fmt.Fprintf(&b, "  %s\n", line)
		}
	}
	return b.String()
}

// wrong returns the first story that names another cause or another member than the truth.
func (c recorded) wrong(incidents []Incident) (Incident, bool) {
	for _, i := range incidents {
		blamed := i.Member.ID == 0 || slices.Contains(c.culprits, i.Member.Name)
		if !blamed || i.Cause != Unknown && i.Cause != c.cause {
			return i, true
		}
	}
	return Incident{}, false
}

func TestCases(t *testing.T) {
	for _, c := range readCases(t) {
		told := Tell(c.spans, c.members, time.Time{})
		got := text(told)
		if i, wrong := c.wrong(told); wrong {
			t.Errorf("%s: the truth is %s on %s, not %q", c.path, c.cause, c.culprits, i.Summary)
		}
		if *rewrite {
			if err := os.WriteFile(c.path, []byte(c.input+divider+got), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if got != c.stories {
			t.Errorf("%s: got\n%swant\n%s", c.path, got, c.stories)
		}
	}
}

// Hosts report one after the other, and some never. What is missing may leave the cause open, but not change it.
func TestNoWrongCauseFromAPart(t *testing.T) {
	for _, c := range readCases(t) {
		var hosts []string
		for _, s := range c.spans {
			hosts = append(hosts, s.Member.String())
		}
		slices.Sort(hosts)
		hosts = slices.Compact(hosts)
		for subset := range 1 << len(hosts) {
			part := slices.DeleteFunc(slices.Clone(c.spans), func(s Span) bool { return subset&(1<<slices.Index(hosts, s.Member.String())) == 0 })
			if i, wrong := c.wrong(Tell(part, c.members, time.Time{})); wrong {
				t.Errorf("%s, hosts %03b: the truth is %s on %s, not %q", c.path, subset, c.cause, c.culprits, i.Summary)
			}
		}
	}
}
