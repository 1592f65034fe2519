package raftsim

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// clonedHost is a machine with a copy of the disk of another one.
type clonedHost struct {
	*host
	copied     joiner.Disk
	recordedAt string // the member's address in the copy
	hasSeenIt  bool   // the original has answered the last observation
}

func (c *clonedHost) Observe(ctx context.Context) (joiner.Observation, error) {
	o, err := c.host.Observe(ctx)
	o.Disk = c.copied

	s := c.c.serverAt(c.recordedAt) // by now, it may be a stranger
	isOriginal := s != nil && joiner.ID(s.id) == o.Disk.MemberID && s.cluster == o.Disk.ClusterID
	c.hasSeenIt = isOriginal && s.isAnswering() && c.reaches(s)
	if c.hasSeenIt {
		o.Disk.OriginalAt = c.recordedAt
	}
	return o, err
}

// clone lets a copy of a server's machine, which keeps its settings, decide on a start every few seconds.
func (h *history) clone(s *server) {
	if s == nil {
		return
	}

	c := &clonedHost{host: h.host(s.url), recordedAt: s.url}
	c.copied = c.disk()
	c.copied.Running = false
	c.copied.Last = 0 // an idle cluster would not show that the copy is older
	h.c.Go(func() {
		c.beginRun()
		for range 12 {
			o, _ := c.Observe(c.ctx)
			h.logf("the clone sees the original: %t, %s", c.hasSeenIt, joiner.Decide(c.policy, o).Reason)
			c.pause(5 * time.Second)
		}
	})
}

func TestClones(t *testing.T) {
	for name, events := range map[string]string{
		"the only member":              "size=1 founded 5s:clone:0",
		"a member of three":            "size=3 founded tls 5s:clone:0",
		"the quorum is lost":           "size=3 founded 5s:clone:0 5s:kill:1 0s:kill:2",
		"a stranger takes the address": "size=3 founded 5s:clone:0 5s:lose:0",
	} {
		for seed := range 5 {
			h := play(t, parsed(t, fmt.Sprintf("seed=%d %s 70s:reconnect:0", seed, events)), nil, nil)
			if len(h.violations()) > 0 {
				h.report(t)
			}

			log := strings.Join(h.log, "\n")
			seen := strings.Count(log, "original: true")
			if refused := strings.Count(log, "original: true, data-elsewhere"); refused != max(seen, 1) {
				t.Errorf("%s: %d of %d starts beside the original were refused", name, refused, seen)
			}
			if strings.Contains(log, "original: false, data-elsewhere") {
				t.Errorf("%s: a start was refused without the original", name)
			}
		}
	}
}
