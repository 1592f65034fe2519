package doctor

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestSlowClusterIsNotCalledDown(t *testing.T) {
	var f Facts
	f.Present.Status = joiner.Status{Slow: true, Voters: 3}

	r := assemble(f, incident.Analysis{})

	_, verdict := r.verdict()
	for _, got := range []string{verdict, r.outageSummary(), r.stateText(), r.History.Gaps[0]} {
		if want := "answered in time"; !strings.Contains(got, want) {
			t.Errorf("got %q, want it to contain %q", got, want)
		}
	}
}
