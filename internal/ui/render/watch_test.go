package render

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// replaced is a cluster in which n4 replaces n3, which has been unreachable for 36 of the 60 seconds of --dead-after.
func replaced() (joiner.Policy, joiner.Status) {
	p := joiner.Policy{DeadAfter: 60 * second}
	s := statusOf(func(c *joiner.Cluster, _ *joiner.Observation) {
		voters(3, 2)(c, nil)
		c.Members[1].Name = "n2"
		c.Members[2].Name, c.Members[2].Health = "n3", joiner.Health{Match: 60, Silent: 36 * second, Stalled: 40 * second}
		c.Members = append(c.Members, joiner.Member{ID: 4, Name: "n4", Learner: true, ClientURLs: []string{"http://10.0.0.4:2379"}, Health: joiner.Health{Reached: "x", Match: 25}})
		c.Intent = &joiner.Intent{Name: "n4", Purpose: joiner.ToJoin, Replaces: 3, Left: 90 * second}
	})
	return p, s
}

// TestWatchPlain: without a terminal, frames follow each other.
func TestWatchPlain(t *testing.T) {
	var b strings.Builder
	p, s := replaced()
	scr := NewScreen(&b, environ.Vars{"TERM=xterm"})
	for range 2 {
		if err := scr.Draw(FrameOf(p, s, exit.Silently(exit.CodeFragile), noon)); err != nil {
			t.Fatal(err)
		}
	}
	if want := strings.Repeat(page.Pasted(t, "docs/reference/maintenance.md", "status --watch").Output+"\n", 2); b.String() != want {
		t.Errorf("got\n%s\nwant\n%s", b.String(), want)
	}
}

// TestWatchTerminal: a frame replaces the one before, fits into the terminal, and has a
// color only in its last line.
func TestWatchTerminal(t *testing.T) {
	p, s := replaced()
	for _, c := range []struct {
		name    string
		size    dimensions
		color   bool
		lines   int
		verdict string
	}{
		{"large", dimensions{200, 50}, true, 10, "\x1b[33m2 of 3 voters healthy: no fault tolerance left: if another voter fails, the cluster loses its quorum\x1b[0m"},
		{"without color", dimensions{200, 50}, false, 10, "2 of 3 voters healthy: no fault tolerance left: if another voter fails, the cluster loses its quorum"},
		{"narrow", dimensions{20, 50}, true, 10, "\x1b[33m2 of 3 voters health\x1b[0m"},
		{"low", dimensions{200, 9}, false, 8, "2 of 3 voters healthy: no fault tolerance left: if another voter fails, the cluster loses its quorum"},
		{"of unknown size", dimensions{}, false, 10, "2 of 3 voters healthy: no fault tolerance left: if another voter fails, the cluster loses its quorum"},
	} {
		var b strings.Builder
		scr := &Screen{out: &b, color: c.color, terminal: func() (dimensions, bool) { return c.size, true }}
		if err := errors.Join(scr.Draw(FrameOf(p, s, exit.Silently(exit.CodeFragile), noon)), scr.Draw(FrameOf(p, s, exit.Silently(exit.CodeFragile), noon))); err != nil {
			t.Fatal(err)
		}
		first, second, _ := strings.Cut(b.String(), "\x1b[J")
		if want := fmt.Sprintf("\x1b[%dA\r%s\x1b[J", c.lines, first); second != want {
			t.Errorf("%s: the second frame is %q, want %q", c.name, second, want)
		}
		lines := strings.Split(strings.TrimSuffix(first, "\x1b[K\n"), "\x1b[K\n")
		if len(lines) != c.lines || lines[len(lines)-1] != c.verdict {
			t.Errorf("%s: %d lines, want %d: %q", c.name, len(lines), c.lines, lines)
		}
		if c.size.columns > 0 && slices.ContainsFunc(lines[:len(lines)-1], func(l string) bool { return len(l) > c.size.columns }) {
			t.Errorf("%s: too wide: %q", c.name, lines)
		}
	}
}
