package raftsim

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

var update = flag.Bool("update", false, "search scripts for the reasons that "+reasonsFile+" does not reach, and rewrite it")

const (
	reasonsFile   = "testdata/reasons.txt"
	reasonsHeader = `# For each reason of the decision, a history in which a host decides so.
# Add a missing one by hand, or search it: go test -run TestEveryReason -update .

`
	// seedsPerReason is the number of seeds with which a script is tried, so that it stays useful after a change that
	// shifts the timing of its history.
	seedsPerReason = 100
	longestSearch  = 100_000 // histories
)

// TestEveryReason checks that every reason code of the decision rules is reached by some history.
func TestEveryReason(t *testing.T) {
	scripts, all := readReasons(t), allReasons(t)
	for r, s := range scripts {
		if !reachesWithSomeSeed(t, s, r) {
			delete(scripts, r)
		}
	}

	if *update {
		searchReasons(t, scripts, len(all))
		writeReasons(t, scripts, all)
	}

	for _, r := range all {
		if _, found := scripts[r]; !found {
			t.Errorf("no script of %s reaches %s: add one, or run this test with -update", reasonsFile, r)
		}
	}

	t.Logf("%d of %d reasons were reached", len(scripts), len(all))
}

func reachesWithSomeSeed(t *testing.T, s script, r joiner.Reason) bool {
	for end := s.seed + seedsPerReason; s.seed < end; s.seed++ {
		if reaches(t, s, r) {
			return true
		}
	}
	return false
}

func reaches(t *testing.T, s script, r joiner.Reason) bool {
	counts := newSurvey()
	if h := play(t, s, nil, counts); len(h.violations()) > 0 {
		h.report(t)
	}
	return counts.reasons[r]
}

// searchReasons adds a short script for each missing reason that the guided search reaches.
func searchReasons(t *testing.T, scripts map[joiner.Reason]script, wanted int) {
	for g := (guide{survey: newSurvey()}); len(scripts) < wanted && g.histories < longestSearch; {
		clear(g.reasons)
		h := g.play(t)
		for r := range g.reasons {
			if _, known := scripts[r]; !known {
				scripts[r] = h.shrunk(func(s script) bool { return reaches(t, s, r) })
			}
		}
	}
}

func readReasons(t *testing.T) map[joiner.Reason]script {
	scripts := map[joiner.Reason]script{}
	file, err := os.ReadFile(reasonsFile)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range scriptsOf(string(file)) {
		reason, text, _ := strings.Cut(line, " ")
		scripts[joiner.Reason(reason)] = parsed(t, text)
	}
	return scripts
}

func writeReasons(t *testing.T, scripts map[joiner.Reason]script, all []joiner.Reason) {
	text := []byte(reasonsHeader)
	for _, r := range all {
		if s, found := scripts[r]; found {
			text = fmt.Appendf(text, "%-24s %s\n", r, s)
		}
	}
	if err := os.WriteFile(reasonsFile, text, 0o644); err != nil {
		t.Fatal(err)
	}
}
