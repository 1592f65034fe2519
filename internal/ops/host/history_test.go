package host

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/command/explain"
	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestHistoryHasResults: explain shows the result of each attempt. An attempt is recorded before its result is known,
// because the run may be killed.
func TestHistoryHasResults(t *testing.T) {
	h, sent, _ := actor(t)
	dir := t.TempDir()
	h.host.reporter.History = &decisionlog.Recorder{Dir: dir, Started: time.Now(), Log: h.host.reporter.Log}
	plan := decided(joiner.StepAdd)
	plan.Reason = joiner.RoomToJoin
	attempt := func(results ...string) {
		t.Helper()
		h.Decided(joiner.Decision{Rules: joiner.RulesJoin, Policy: joiner.Policy{Name: "n4"}, Plan: plan})
		h.Report(plan)
		wantResults(t, h, dir, append(results, "not known"))
		err := h.Do(t.Context(), plan)
		plan.Cause = nil
		if err != nil {
			plan.Cause = &joiner.Cause{Step: plan.Step, Error: err.Error()}
		}
	}

	sent.err = errors.New("unhealthy cluster")
	attempt()
	attempt("failed: unhealthy cluster")
	sent.err = nil
	attempt("failed: unhealthy cluster") // of consecutive equal attempts, only the first and the last are kept
	wantResults(t, h, dir, []string{"failed: unhealthy cluster", "done after"})
	if list := explained(t, explain.Query{Dir: dir}); strings.Count(list, "joins as a learner: failed") != 1 || strings.Count(list, "joins as a learner ") != 1 {
		t.Errorf("the list is\n%s", list)
	}
}

// wantResults checks what explain says about the results of all decisions.
func wantResults(t *testing.T, h rig, dir string, want []string) {
	t.Helper()
	h.host.reporter.History.Close()
	text := explained(t, explain.Query{Dir: dir, Member: "n4"})
	got := regexp.MustCompile(`(?m)^ +result +(.*)$`).FindAllStringSubmatch(text, -1)
	if !slices.EqualFunc(got, want, func(got []string, want string) bool { return strings.HasPrefix(got[1], want) }) {
		t.Fatalf("the results are %q, want %q, in\n%s", got, want, text)
	}
}

// explained returns what elastic-etcd explain prints.
func explained(t *testing.T, q explain.Query) string {
	t.Helper()
	found, err := q.Find(func(err error) { t.Error(err) })
	for i := range found {
		found[i].RunReplay("", "test")
	}
	if err != nil {
		t.Fatal(err)
	}
	return output.TextOf(explain.Report{Query: q, Decisions: found})
}
