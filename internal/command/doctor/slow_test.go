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

func TestEnoughAnswersAreNotCalledALostQuorum(t *testing.T) {
	for _, s := range []joiner.Status{{Voters: 1, Healthy: 1}, {Voters: 3, Healthy: 2}, {Voters: 3, Healthy: 3}} {
		var f Facts
		f.Present.Status = s

		if got := assemble(f, incident.Analysis{}).stateText(); strings.Contains(got, "no quorum") {
			t.Errorf("got %q, want no claim that the quorum is lost", got)
		}
	}
}
