package logging

import (
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestParseWaitReversesString(t *testing.T) {
	for _, w := range []Wait{
		{Reason: joiner.JoinInFlight, Text: `host "n2" (a, b) is joining; it has the lock`, Left: "4m12s", Hint: "wait; or run: elastic-etcd status"},
		{Reason: joiner.ClusterFull, Text: "3 of 3 members"},
	} {
		if got := ParseWait(w.String()); got != w {
			t.Errorf("got %+v, want %+v", got, w)
		}
	}
	if got := ParseWait(headline(joiner.Plan{Reason: joiner.ClusterFull, Exit: joiner.ExitNotNow})); got != (Wait{}) {
		t.Errorf("the end of a run is taken for a wait: %+v", got)
	}
}
