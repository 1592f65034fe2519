package joiner

import (
	"testing"
	"time"
)

// TestDefragReleasesOnlyItsOwnLock: a run that ends releases its own lock, but not the lock of another run on the same
// host.
func TestDefragReleasesOnlyItsOwnLock(t *testing.T) {
	for run, released := range map[string]bool{"ours": true, "other": false} {
		c := cluster("healthy healthy healthy")
		own := c.Members[0]
		c.Intent = &Intent{Name: own.Name, PeerURLs: own.PeerURLs, Purpose: ToDefragment, Run: run, Left: Duration(time.Minute)}
		plan := ownData(c).cleanupStep(Policy{Defrag: &Defrag{Run: "ours"}}.withIdentityOf(own))
		if (plan != nil && plan.Step == StepRelease) != released {
			t.Errorf("the lock of the run %q: %+v", run, plan)
		}
	}
}
