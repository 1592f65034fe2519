package render

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

// replaced is a cluster in which n4 replaces n3, which has been unreachable for 36 of the 60 seconds of --dead-after.
func replaced() (joiner.Policy, joiner.Status) {
	p := joiner.Policy{DeadAfter: 60 * second}
	s := statusOf(func(c *joiner.Cluster, _ *joiner.Observation) {
		voters(3, 2)(c, nil)
		c.Members[1].Name = "n2"
		c.Members[2].Name, c.Members[2].Health = "n3", joiner.Health{Match: 60, Unreachable: 36 * second, Stalled: 40 * second}
		c.Members = append(c.Members, joiner.Member{ID: 4, Name: "n4", Learner: true, ClientURLs: []string{"http://10.0.0.4:2379"}, Health: joiner.Health{Reached: "x", Match: 25}})
		c.Lock = &joiner.Lock{Name: "n4", Purpose: joiner.ToJoin, Replaces: 3, Left: 90 * second}
	})
	return p, s
}

const replacedFrame = `2 of 3 voters healthy: if another one fails, the quorum is lost
The cluster still accepts reads and writes.
cluster c1, etcd 3.6.11, as of 12:00:00

  NAME            ROLE     HEALTH
  n1 (this host)  leader   ok
  n2              voter    ok
  n3              voter    unreachable [######----] 36s of 1m0s
  n4              learner  [##--------] 25%, 75 entries behind

n4 is changing the membership (join, replacing member n3), for 1m30s at most
`

// TestWatchPlain: without a terminal, frames follow each other.
func TestWatchPlain(t *testing.T) {
	var b strings.Builder
	p, s := replaced()
	for range 2 {
		b.WriteString(screen.Pipe.Render(screen.DrawFunc(Frame{Policy: p, Status: s, Now: noon}.DrawInSequence)))
	}
	if want := strings.Repeat(replacedFrame+"\n", 2); b.String() != want {
		t.Errorf("got\n%s\nwant\n%s", b.String(), want)
	}
}
