package raftsim

import (
	_ "embed"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// corpus is embedded because, while a long search runs, a script that fails with this build may be added to the file.
//
//go:embed testdata/corpus.txt
var corpus string

// seedsPerScript is the number of seeds with which a script of the corpus runs, so that it stays useful after a change
// that shifts the timing of its history.
const seedsPerScript = 10

// TestHistories checks all rules in the histories of testdata/corpus.txt, and in those of a guided search.
// ELASTIC_ETCD_HISTORIES sets the number of histories in that search, and ELASTIC_ETCD_SEED its first seed. If
// ELASTIC_ETCD_HISTORY is set to a script, only that script runs, with ELASTIC_ETCD_TRIES seeds.
func TestHistories(t *testing.T) {
	if text := os.Getenv("ELASTIC_ETCD_HISTORY"); text != "" {
		replay(t, parsed(t, text), setting(t, "ELASTIC_ETCD_TRIES", 1))
		return
	}

	past := newSurvey()
	for _, text := range scriptsOf(corpus) {
		s := parsed(t, text)
		for end := s.seed + seedsPerScript; s.seed < end; s.seed++ {
			past.judge(t, play(t, s, nil, nil))
		}
	}

	first := setting(t, "ELASTIC_ETCD_SEED", 0)
	g := guide{survey: newSurvey(), seed: first}
	defer func() {
		t.Logf("etcd %s, seeds %d to %d:", release, first, g.seed-1)
		g.print(t)
	}()

	for range setting(t, "ELASTIC_ETCD_HISTORIES", 600) {
		g.judge(t, g.play(t))
	}
}

// replay runs a script with consecutive seeds, and prints each history.
func replay(t *testing.T, s script, tries uint64) {
	for end := s.seed + tries; s.seed < end; s.seed++ {
		h := play(t, s, nil, nil)
		t.Log(strings.Join(h.log, "\n"))
		if len(h.violations()) > 0 {
			t.Errorf("%s:\n%s", s, strings.Join(h.violations(), "\n"))
		}
	}
}

// judge reports a history that broke a rule.
func (s *survey) judge(t *testing.T, h *history) {
	if len(h.violations()) == 0 {
		return
	}
	h.report(t)
	if s.broken++; s.broken == maxReports {
		t.FailNow()
	}
}

// maxReports is how many histories that break a rule are shrunk and reported.
const maxReports = 25

func parsed(t *testing.T, text string) script {
	t.Helper()
	s, err := parseScript(text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// scriptsOf returns the lines of a text, without comments.
func scriptsOf(text string) (all []string) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			all = append(all, line)
		}
	}
	return all
}

func setting(t *testing.T, variable string, missing uint64) uint64 {
	text := os.Getenv(variable)
	if text == "" {
		return missing
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

func (h *history) violations() []string { return h.c.violations }

// TestSeedRepeats checks that a history depends only on its script, and that formatting and parsing a script does not
// change it.
func TestSeedRepeats(t *testing.T) {
	for seed := range uint64(20) {
		s := randomScript(seed)
		again, err := parseScript(s.String())
		if err != nil {
			t.Fatal(err)
		}
		one, two := play(t, s, nil, nil), play(t, again, nil, nil)
		if !slices.Equal(one.log, two.log) || one.client.operations != two.client.operations {
			t.Errorf("%s\n%s\n\nand then\n%s", s, strings.Join(one.log, "\n"), strings.Join(two.log, "\n"))
		}
	}
}

// TestBrokenRules falsifies evidence on which the decision rules rely. Some history must then violate a safety rule,
// which shows why that evidence is needed.
func TestBrokenRules(t *testing.T) {
	each := func(change func(*joiner.Member)) func(*joiner.Cluster) {
		return func(c *joiner.Cluster) {
			for i := range c.Members {
				change(&c.Members[i])
			}
		}
	}

	for name, rule := range map[string]struct {
		distort func(*joiner.Cluster)
		shows   string
	}{
		"silence to one host is death": {each(func(m *joiner.Member) {
			if m.Health.Following = m.Health.Reached != ""; !m.Health.Following {
				m.Health.Stalled = m.Health.Unreachable
			}
		}), "was removed, although it was caught up"},
		"one probe without an answer is death": {each(func(m *joiner.Member) {
			if m.Health.Reached == "" {
				m.Health.Following, m.Health.Unreachable, m.Health.Stalled = false, joiner.Duration(time.Minute), joiner.Duration(time.Minute)
			}
		}), "was removed, although it was caught up"},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range 100 {
				s := parsed(t, fmt.Sprintf("seed=%d size=5 0s:replace:%d 0s:hide:%d 20s:thaw:0", seed, seed%5, seed%4))
				if h := play(t, s, rule.distort, nil); strings.Contains(strings.Join(h.violations(), " "), rule.shows) {
					t.Logf("found in history %d", seed)
					return
				}
			}
			t.Error("no history has the expected violation")
		})
	}
}
