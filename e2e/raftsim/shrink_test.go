package raftsim

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
)

// report shrinks the script of a history that broke a rule, and says how to repeat it.
func (h *history) report(t *testing.T) {
	t.Helper()
	short := h.shrunk(func(s script) bool { return play(t, s, h.distort, nil).breaksLike(h) })
	small := play(t, short, h.distort, nil)
	if len(small.violations()) == 0 {
		t.Errorf("%s\nThe script was: %s\nIt ended early, and breaks no rule if it goes on", h.violations()[0], h.script)
		return
	}
	t.Errorf("%s\n%s\nThe script was: %s\nAt commit %s, this repeats it:\n  make histories ETCD=%d.%d HISTORY='%s'",
		small.violations()[0], strings.Join(small.log, "\n"), h.script, commit(), etcd.Release.Major, etcd.Release.Minor, small.script)
}

// shrunk minimizes a script. It drops events one at a time, and then hosts, for as long as a condition still holds.
func (s script) shrunk(holds func(script) bool) script {
	for i := 0; i < len(s.events); {
		if smaller := s.without(i); holds(smaller) {
			s = smaller
		} else {
			i++
		}
	}

	for smaller := s; s.size > 1; s = smaller {
		if smaller.size--; !holds(smaller) {
			break
		}
	}

	return s
}

// breaksLike reports whether two histories violate the same rule. It compares the first words of their messages,
// because the numbers in them differ.
func (h *history) breaksLike(other *history) bool {
	rule := func(h *history) string {
		words := strings.FieldsFunc(h.violations()[0], func(r rune) bool { return r < 'a' || r > 'z' })
		return fmt.Sprint(words[:min(len(words), 3)])
	}
	return len(h.violations()) > 0 && rule(h) == rule(other)
}

// commit returns the commit of the sources. A long search records it in ELASTIC_ETCD_COMMIT when it starts.
func commit() string {
	if noted := os.Getenv("ELASTIC_ETCD_COMMIT"); noted != "" {
		return noted
	}
	out, err := exec.Command("git", "describe", "--always", "--dirty").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(out))
}
