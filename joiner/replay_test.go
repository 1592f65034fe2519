package joiner

import (
	"encoding/json"
	"strings"
	"testing"
)

// again returns a value after a round trip through JSON.
func again[T any](t *testing.T, v T) (kept T) {
	t.Helper()
	b, err := json.Marshal(v)
	if err == nil {
		err = json.Unmarshal(b, &kept)
	}
	if err != nil {
		t.Fatal(err)
	}
	return kept
}

// TestLeaveReplays: the first policy and the observations of a leave are enough to replay every step, even after
// the member is gone.
func TestLeaveReplays(t *testing.T) {
	others := alsoMember(member(2, "healthy"), member(3, "healthy"))
	p, steps := nowhere(1), []string{}
	for _, o := range []Observation{
		serving(1, cluster("healthy healthy healthy")),
		serving(1, cluster("healthy healthy healthy", intent(1, leaving))),
		serving(1, cluster("healthy healthy healthy", intent(1, leaving), leads(2))),
		hasData(1, cluster("", intent(1, leaving), others)),
		hasData(1, cluster("", others)),
	} {
		o = again(t, o)
		p = again(t, p.SettleLeave(o))
		steps = append(steps, string(DecideLeave(p, o).Step))
	}
	if got := strings.Join(steps, " "); got != "claim move-leader remove release done" {
		t.Errorf("the steps are %s", got)
	}
}
