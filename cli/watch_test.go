package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// replaced is a cluster in which n4 replaces n3, which is silent for 36 of 60 seconds.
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
	scr := newScreen(&b, environ.Vars{"TERM=xterm"})
	for range 2 {
		if err := scr.draw(frameOf(p, s, fragile(s), noon)); err != nil {
			t.Fatal(err)
		}
	}
	if want := strings.Repeat(page.Pasted(t, "docs/status.md", "status --watch").Output+"\n", 2); b.String() != want {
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
		{"large", dimensions{200, 50}, true, 10, "\x1b[33m2 of 3 voters healthy: no fault tolerance left: the next voter that fails takes the quorum\x1b[0m"},
		{"without color", dimensions{200, 50}, false, 10, "2 of 3 voters healthy: no fault tolerance left: the next voter that fails takes the quorum"},
		{"narrow", dimensions{20, 50}, true, 10, "\x1b[33m2 of 3 voters health\x1b[0m"},
		{"low", dimensions{200, 9}, false, 8, "2 of 3 voters healthy: no fault tolerance left: the next voter that fails takes the quorum"},
		{"of unknown size", dimensions{}, false, 10, "2 of 3 voters healthy: no fault tolerance left: the next voter that fails takes the quorum"},
	} {
		var b strings.Builder
		scr := &screen{out: &b, color: c.color, terminal: func() (dimensions, bool) { return c.size, true }}
		if err := errors.Join(scr.draw(frameOf(p, s, fragile(s), noon)), scr.draw(frameOf(p, s, fragile(s), noon))); err != nil {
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

// TestWatch: a minute has at most a dozen looks. A signal ends the watch with the code of
// the last complete look.
func TestWatch(t *testing.T) {
	see := func(healthy int) joiner.Observation {
		c := statusCluster()
		voters(3, healthy)(&c, nil)
		return joiner.Observation{Clusters: []joiner.Cluster{c}}
	}
	for _, c := range []struct {
		name  string
		looks []joiner.Observation // the last one repeats
		cut   int                  // the look that the signal interrupts
		shown int
		code  int
	}{
		{"a voter is missing", []joiner.Observation{see(2)}, 0, 12, exit.CodeFragile},
		{"all are healthy", []joiner.Observation{see(3)}, 0, 6, 0},
		{"a voter fails", []joiner.Observation{see(3), see(3), see(2)}, 4, 3, exit.CodeFragile},
		{"during the first look", []joiner.Observation{see(3)}, 1, 0, joiner.ExitNotNow},
		{"during the second look", []joiner.Observation{see(2), {}}, 2, 1, exit.CodeFragile},
		{"nothing is configured", []joiner.Observation{{}}, 0, 1, joiner.ExitNotConfigured},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute-1)
			defer cancel()
			looks, shown := 0, 0
			err := watch(ctx, joiner.Policy{}, func(context.Context) (joiner.Observation, error) {
				if looks++; looks == c.cut {
					cancel()
				}
				return c.looks[min(looks, len(c.looks))-1], nil
			}, fragile, func(joiner.Status, error) error { shown++; return nil })
			if shown != c.shown || exit.Code(err) != c.code {
				t.Errorf("%s: shown %d times, want %d; exit code %d, want %d", c.name, shown, c.shown, exit.Code(err), c.code)
			}
		})
	}
}
