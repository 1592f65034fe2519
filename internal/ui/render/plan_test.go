package render

import (
	"bytes"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestPlanNamesWitnesses: the plan names the witnesses of a step.
func TestPlanNamesWitnesses(t *testing.T) {
	var b strings.Builder
	writeSteps(&b, []joiner.Plan{
		{Step: joiner.StepRemove, Reason: joiner.FullDead, Text: "n3 is dead", Witnesses: joiner.Witnesses{{Member: 1, URL: "http://10.0.0.1:2379"}}},
		{Step: joiner.StepClaim, Reason: joiner.LockClaim, Text: "claiming the intent"},
	})
	want := "would do\n" +
		"  1  remove  full-dead     n3 is dead\n" +
		"                           according to member 1 at http://10.0.0.1:2379\n" +
		"  2  claim   intent-claim  claiming the intent\n" +
		"exit code 0\n"
	if b.String() != want {
		t.Errorf("got\n%s\nwant\n%s", b.String(), want)
	}
}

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
	var b bytes.Buffer
	steps := []joiner.Plan{{Step: joiner.StepArchive, Reason: joiner.Repair, Text: "gone\nand"}, {Step: joiner.StepEmit, Reason: joiner.JoinListed, Text: "joins"}}
	if err := (Steps{Plans: steps}).WriteText(&b); err != nil || strings.Count(b.String(), "\n") != 3 {
		t.Errorf("%v: %q", err, b.String())
	}
}
