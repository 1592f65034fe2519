package render

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRolloutText(t *testing.T) {
	s := joiner.Status{Cluster: joiner.Cluster{Members: []joiner.Member{{ID: 1, Name: "c"}, {ID: 2, Name: "a"}, {ID: 3, Name: "b"}}}}
	p := &rollout.Progress{Order: rollout.Order{Title: "restart --all", By: "a\n", Task: rollout.Task{Verb: rollout.Restart}},
		Reports: map[joiner.ID]rollout.Report{1: {State: rollout.Ready}, 2: {State: rollout.Ready}}}
	const want = `Rolling operation "restart --all", started from "a\n"
current step: restart
  a  waiting
  b  has not reported
  c  waiting
`
	if got := screen.Pipe.Render(screen.DrawFunc(func(page *screen.Page) { drawRollout(page, p, s.Cluster) })); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
