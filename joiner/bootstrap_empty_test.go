package joiner

import (
	"testing"
	"time"
)

// A restore that begins late in the watch gets a whole --dead-after to start its cluster.
func TestRestoreRestartsTheWatch(t *testing.T) {
	p, o := beginningOfWatch("plain", []string{"empty", "silent"})
	var past runHistory
	for _, step := range []struct {
		at    time.Duration
		asked bool
		want  Reason
	}{
		{0, false, FounderWatch},
		{50 * time.Second, true, FounderWatch},
		{109 * time.Second, true, FounderWatch},
		{110 * time.Second, true, FounderRecord},
	} {
		o.Elapsed = Duration(step.at)
		o.AskedForClaim = step.asked
		past.record(p, &o, o.Elapsed)

		if got := Decide(p, o).Reason; got != step.want {
			t.Errorf("reason after %s = %s, want %s", step.at, got, step.want)
		}
	}
}
