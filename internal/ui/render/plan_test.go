package render

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestPlanDescribesLogs: a log is described as stalled only if the member was observed for some time, and not while it
// receives a snapshot.
func TestPlanDescribesLogs(t *testing.T) {
	for _, c := range []struct {
		health joiner.Health
		want   string
	}{
		{joiner.Health{Following: true, Match: 7}, "caught up (match 7)"},
		{joiner.Health{Receiving: true, Match: 7}, "receiving a snapshot (match 7)"},
		{joiner.Health{Match: 7}, "match 7"},
		{joiner.Health{Stalled: 4 * second, Match: 7}, "log stalled for 4s (match 7)"},
	} {
		c.health.Reached = "http://10.0.0.1:2379"
		m := joiner.Member{ClientURLs: []string{c.health.Reached}, Health: c.health}
		if got, want := HealthText(joiner.Cluster{}, m), "answers at http://10.0.0.1:2379, "+c.want; got != want {
			t.Errorf("%+v: %q, want %q", c.health, got, want)
		}
	}
}

// TestRepairSteps: all steps are printed, and untrusted text cannot start a new line.
func TestRepairSteps(t *testing.T) {
	steps := []joiner.Plan{{Step: joiner.StepArchive, Reason: joiner.Repair, Text: "gone\nand"}, {Step: joiner.StepEmit, Reason: joiner.JoinListed, Text: "joins"}}
	if got := screen.Pipe.Render(Steps{Plans: steps}); strings.Count(got, "\n") != 4 {
		t.Errorf("got %q, want two lines of headings, and one line for each step", got)
	}
}
