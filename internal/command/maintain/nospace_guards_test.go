package maintain

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/joiner"
)

// faultyCluster is a fullCluster in which requests of one kind fail.
type faultyCluster struct {
	*fullCluster
	fails string
}

func (c faultyCluster) fault(request string) error {
	if request == c.fails {
		return errInjected
	}
	return nil
}

func (c faultyCluster) Revision(context.Context, joiner.ID) (int64, error) {
	return 42, c.fault("revision")
}

func (c faultyCluster) keep(context.Context, joiner.ID, int64) (int64, error) {
	return 41, c.fault("snapshot")
}

func (c faultyCluster) Compact(ctx context.Context, id joiner.ID, m joiner.Member, revision int64) error {
	return cmp.Or(c.fullCluster.Compact(ctx, id, m, revision), c.fault("compact"))
}

func (c faultyCluster) MoveLeader(ctx context.Context, id joiner.ID, m joiner.Member) error {
	return cmp.Or(c.fullCluster.MoveLeader(ctx, id, m), c.fault("move"))
}

func (c faultyCluster) Defragment(ctx context.Context, id joiner.ID, m joiner.Member) error {
	return cmp.Or(c.fullCluster.Defragment(ctx, id, m), c.fault("defragment"))
}

func (c faultyCluster) Serves(context.Context, joiner.ID, joiner.Member) error {
	return c.fault("serves")
}

func (c faultyCluster) ClearNoSpace(ctx context.Context, id joiner.ID) error {
	return cmp.Or(c.fullCluster.ClearNoSpace(ctx, id), c.fault("clear"))
}

const (
	allCompacted    = "compact 2, compact 3, compact 1"
	followersShrunk = allCompacted + ", defragment 2, defragment 3"
	allShrunk       = followersShrunk + ", move to 2, defragment 1"
)

func TestRescueStopsAtTheFirstFailure(t *testing.T) {
	for request, calls := range map[string]string{
		"revision":   "",
		"snapshot":   "",
		"compact":    "compact 2",
		"defragment": allCompacted + ", defragment 2",
		"serves":     allCompacted + ", defragment 2",
		"move":       followersShrunk + ", move to 2",
		"clear":      allShrunk + ", clear",
	} {
		synctest.Test(t, func(t *testing.T) {
			c := faultyCluster{newFullCluster(), request}
			wantError(t, spaceFreer{newRun(), c, c.observeStatus, c}.freeSpace(t.Context(), false), "injected")
			c.wantCalls(t, calls)
		})
	}
}

// A compaction drops history for good, and a defragmentation pauses a member.
func TestWhenARescueHoldsBack(t *testing.T) {
	noAlarm := func(c *fullCluster) { c.Members[0].Alarms = nil }
	for name, want := range map[string]struct {
		change     func(*fullCluster)
		calls, err string
	}{
		"no member is full": {change: func(c *fullCluster) {
			noAlarm(c)
			for i := range c.Members {
				c.Members[i].Details.DBSize = 50
			}
		}},
		"no quorum": {change: func(c *fullCluster) { c.fakeCluster.Cluster = joiner.Cluster{} }, err: "cluster"},
		"this host checks its own disk": {
			change: func(c *fullCluster) { c.runsHere(); c.runs("3.5.16") },
			calls:  allCompacted + ", move to 2, defragment 1", err: "still to defragment",
		},
		"no alarm to clear": {change: noAlarm, calls: allShrunk},
		"the alarm CORRUPT": {change: func(c *fullCluster) { c.Members[1].Alarms = []string{"CORRUPT"} }, err: "never clears it"},
		"no alarm, and a host changes the membership": {
			change: func(c *fullCluster) { noAlarm(c); c.Lock = &joiner.Lock{Left: joiner.Duration(joiner.LockTime)} },
			err:    "is changing the membership",
		},
		"under the alarm, a lock cannot be released": {change: func(c *fullCluster) { c.RestartLock = &joiner.Lock{Member: 3} }, calls: allShrunk + ", clear"},
		"a follower stays full": {
			change: func(c *fullCluster) { c.afterDefrag = func() { c.Members[1].Details.DBSize = 95 } },
			calls:  allShrunk, err: "no alarm is cleared",
		},
		"this host has no room for the copy": {
			change: func(c *fullCluster) { c.runsHere(); c.Members[0].Details.DBInUse = 1 << 58 },
			calls:  followersShrunk, err: "a defragmentation needs",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, r := newFullCluster(), newRun()
				want.change(c)
				partsOf(r).Settings.Policy.DataDir = t.TempDir()
				r.latest, _ = c.Observe(t.Context())
				if err := os.MkdirAll(filepath.Join(r.Host.Settings().Policy.DataDir, "member", "snap"), 0o700); err != nil {
					t.Fatal(err)
				}
				wantError(t, spaceFreer{r, c, c.observeStatus, c}.freeSpace(t.Context(), false), want.err)
				c.wantCalls(t, want.calls)
			})
		})
	}
}
