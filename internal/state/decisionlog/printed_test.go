package decisionlog

import (
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestHasPrintedStart(t *testing.T) {
	dir := t.TempDir()
	for _, run := range []struct {
		unit string
		step joiner.Step
		want bool
	}{
		{"", joiner.StepRefuse, false},
		{"", joiner.StepEmit, true},
		{"etcd.service", joiner.StepRefuse, true},
		{"etcd.service", joiner.StepEmit, false}, // the host was adopted since, and may have been detached
	} {
		r := NewRecorder(dir, "test", logrus.New())
		r.SetDecision(joiner.Decision{Rules: joiner.RulesJoin, Policy: joiner.Policy{Name: "n1", Unit: run.unit}})
		r.SavePlan(Ends, joiner.Plan{Step: run.step})
		r.Close()
		if got := HasPrintedStart(dir, time.Time{}); got != run.want || HasPrintedStart(dir, time.Now().Add(time.Hour)) {
			t.Errorf("after %q for the unit %q: HasPrintedStart = %t, want %t", run.step, run.unit, got, run.want)
		}
	}
}
