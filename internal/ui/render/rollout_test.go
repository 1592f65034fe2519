package render

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRolloutText(t *testing.T) {
	s := joiner.Status{Cluster: joiner.Cluster{Members: []joiner.Member{{ID: 1, Name: "c"}, {ID: 2, Name: "a"}, {ID: 3, Name: "b"}}}}
	p := &rollout.Progress{Order: rollout.Order{Title: "restart --all", By: "a\n", Task: rollout.Task{Verb: rollout.Restart}},
		Reports: map[joiner.ID]rollout.Report{1: {State: rollout.Ready}, 2: {State: rollout.Ready}}}
	var b strings.Builder
	want := "\nrolling operation (order under way): \"restart --all\", started from host \"a\\n\"\n  restart; ready: \"a\", \"c\"; silent: \"b\"\n"
	if err := RolloutText(&b, p, s); err != nil || b.String() != want {
		t.Errorf("%v: %s", err, b.String())
	}
}
