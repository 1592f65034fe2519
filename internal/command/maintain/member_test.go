package maintain

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestPromotionIsDue(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(*fakeCluster, *joiner.Policy)
		due    bool
		err    string
	}{
		"caught up":    {func(*fakeCluster, *joiner.Policy) {}, true, ""},
		"a voter":      {func(c *fakeCluster, _ *joiner.Policy) { c.Members[2].Learner = false }, false, ""},
		"behind":       {func(c *fakeCluster, _ *joiner.Policy) { c.Members[2].Health.Following = false }, false, ""},
		"a copy":       {func(c *fakeCluster, _ *joiner.Policy) { c.disk.Running = false }, false, ""},
		"another's":    {func(c *fakeCluster, _ *joiner.Policy) { c.disk.MemberID = 1 }, false, ""},
		"no free slot": {func(_ *fakeCluster, p *joiner.Policy) { p.Size = 2 }, false, ""},
		"an alarm":     {func(c *fakeCluster, _ *joiner.Policy) { c.Alarms = []string{"CORRUPT"} }, false, `"n3" is still a learner`},
	} {
		t.Run(name, func(t *testing.T) {
			c, r := newCluster(), newRun()
			c.runsHere()
			c.disk.MemberID, c.Members[2].Learner = 3, true
			p := joiner.Policy{Name: "n3", PeerURLs: c.Members[2].PeerURLs, Size: 3, Strategy: joiner.Replace, DeadAfter: joiner.Duration(time.Minute)}
			tc.change(c, &p)
			partsOf(r).Settings.Policy, r.DryRun, r.Unit = p, true, &etcdunit.Target{}
			r.observation = func() (joiner.Observation, error) { return c.Observe(t.Context()) }
			wantError(t, runNamed(t.Context(), r, "learner"), tc.err)
			if due := len(r.report.Done) > 0; due != tc.due {
				t.Errorf("it would do %v", r.report.Done)
			}
		})
	}
}
