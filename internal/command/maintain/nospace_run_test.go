package maintain

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

// fullCluster has the alarm NOSPACE. A defragmentation shrinks a database to liveBytes.
type fullCluster struct {
	*fakeCluster
	liveBytes   int64
	defragErr   error
	afterDefrag func()
	clearedAt   time.Time
	nearlyFull  joiner.ID // the member whose host has reported that of its disk
}

func (c *fullCluster) WithQuotas(_ context.Context, members []joiner.Member) []joiner.Member {
	return members
}

func (c *fullCluster) Revision(context.Context, joiner.ID) (int64, error) { return 42, nil }

// keep gets its snapshot from a member that lags.
func (c *fullCluster) keep(context.Context, joiner.ID, int64) (int64, error) { return 41, nil }

func (c *fullCluster) HealthSample(context.Context, joiner.Member) (etcdapi.HealthSample, error) {
	return etcdapi.HealthSample{}, nil
}

func (c *fullCluster) Serves(context.Context, joiner.ID, joiner.Member) error { return nil }

func (c *fullCluster) Compact(_ context.Context, _ joiner.ID, m joiner.Member, revision int64) error {
	if revision != 41 {
		c.record("discard a revision that the snapshot lacks")
	}
	c.record("compact %s", m.ID)
	return nil
}

func (c *fullCluster) MoveLeader(_ context.Context, _ joiner.ID, m joiner.Member) error {
	c.record("move to %s", m.ID)
	c.Leader = m.ID
	return nil
}

func (c *fullCluster) Defragment(_ context.Context, _ joiner.ID, m joiner.Member) error {
	c.record("defragment %s", m.ID)
	c.Members[m.ID-1].Details.DBSize = c.liveBytes
	c.afterDefrag()
	return c.defragErr
}

func (c *fullCluster) EachKey(_ context.Context, _ joiner.ID, visit func(string, int64)) error {
	visit("/app/key", c.liveBytes)
	return nil
}

func (c *fullCluster) ClearNoSpace(context.Context, joiner.ID) error {
	c.record("clear")
	c.clearedAt = time.Now()
	return nil
}

func newFullCluster() *fullCluster {
	c := &fullCluster{fakeCluster: newCluster(), liveBytes: 10, afterDefrag: func() {}}
	c.Members[0].Alarms = []string{joiner.AlarmNoSpace}
	return c
}

func (c *fullCluster) runs(version string) {
	for i := range c.Members {
		c.Members[i].Details.Version = version
	}
}

func TestFreeSpace(t *testing.T) {
	const (
		compacted = "compact 2, compact 3, compact 1"
		firstTurn = compacted + ", defragment 2"
		allTurns  = firstTurn + ", defragment 3, move to 2, defragment 1"
	)
	for name, want := range map[string]struct {
		change     func(*fullCluster)
		assumeRoom bool
		calls, err string
	}{
		"all is well":              {change: func(*fullCluster) {}, calls: allTurns + ", clear"},
		"live keys fill the quota": {change: func(c *fullCluster) { c.liveBytes = 95 }, calls: allTurns, err: "live keys fill the quota"},
		"a disk is full":           {change: func(c *fullCluster) { c.defragErr = syscall.ENOSPC }, calls: firstTurn, err: "free some space"},
		"a full disk crashes etcd": {change: func(c *fullCluster) { c.runs("3.5.16") }, calls: compacted, err: "still to defragment"},
		"a host has reported that its disk is nearly full": {
			change: func(c *fullCluster) { c.nearlyFull = 3 }, calls: firstTurn + ", move to 3, defragment 1", err: "its disk is nearly full",
		},
		"another cluster answers": {change: func(c *fullCluster) { c.afterDefrag = func() { c.ID++ } }, calls: firstTurn, err: "answers in place of"},
		"a member of an etcd with the defect falls behind after the first member": {
			change: func(c *fullCluster) {
				c.runs("3.5.16")
				c.afterDefrag = func() { c.Members[2].Health.Following = false }
			},
			assumeRoom: true, calls: firstTurn, err: "not all members are caught up",
		},
		"without the alarm, a host takes the restart lock after the first member": {
			change: func(c *fullCluster) {
				c.Members[0].Alarms = nil
				c.afterDefrag = func() { c.RestartLock = &joiner.Lock{Member: 3} }
			},
			calls: firstTurn, err: "has the restart lock",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newFullCluster()
				want.change(c)
				r := spaceFreer{Run: newRun(), api: c, observe: c.observeStatus, history: c}
				partsOf(r.Run).Store = func(joiner.ID) etcdapi.Store {
					return listedKeys{keys: []etcdapi.Key{{Name: hostinfo.Key(c.nearlyFull), Value: hostinfo.Info{DiskNearlyFull: true}.Value()}}}
				}
				wantError(t, r.freeSpace(t.Context(), want.assumeRoom), want.err)
				c.wantCalls(t, want.calls)
			})
		})
	}
}

func TestFreeSpaceSaysWhetherWritesWorkAgain(t *testing.T) {
	synctest.Test(t, saysWhetherWritesWorkAgain)
}

func saysWhetherWritesWorkAgain(t *testing.T) {
	for name, change := range map[string]func(*fullCluster){
		"freed":         func(*fullCluster) {},
		"still full":    func(c *fullCluster) { c.liveBytes = 95 },
		"no alarm":      func(c *fullCluster) { c.Members[0].Alarms = nil },
		"unknown quota": func(c *fullCluster) { c.Members[1].Details.DBQuota = 0 },
	} {
		c := newFullCluster()
		change(c)
		r := spaceFreer{Run: newRun(), api: c, observe: c.observeStatus, history: c}
		err := r.freeSpace(t.Context(), false)
		if got := r.report.acceptsWritesAgain; got != (name == "freed") {
			t.Errorf("%s: got %t, with the error %v", name, got, err)
		}
	}
}

func TestFreeSpaceInDryRun(t *testing.T) {
	c := newFullCluster()
	r := spaceFreer{Run: newRun(), api: c, observe: c.observeStatus, history: c}
	r.DryRun = true
	wantError(t, r.freeSpace(t.Context(), false), "")
	c.wantCalls(t, "")
	if len(r.report.Done) != 6 {
		t.Errorf("got %+v, want a compaction, three defragmentations, a change of the leader, and the alarm",
			r.report.Done)
	}
}

func TestNextLeaderHasAShortElectionTimeout(t *testing.T) {
	slow := hostinfo.Info{ElectionMillis: 5000}
	for witness, want := range map[joiner.ID]joiner.ID{2: 3, 3: 2} {
		c, h := newCluster().Cluster, newRun().Host
		h.Options().Parts.Store = func(joiner.ID) etcdapi.Store {
			return listedKeys{keys: []etcdapi.Key{{Name: hostinfo.Key(witness), Value: slow.Value()}}}
		}
		h.AddElectionTimeouts(t.Context(), c)
		if next, _ := nextLeader(joiner.Status{Cluster: c}, c.Members[0]); next.ID != want {
			t.Errorf("with the witness %s, %s is to lead", witness, next.ID)
		}
	}
}

func TestAlarmIsClearedBetweenRestarts(t *testing.T) {
	const slot, lastStop = 15, 7 // in seconds
	for start := range slot {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Duration(start) * time.Second)
			c := newFullCluster()
			r := spaceFreer{Run: newRun(), api: c, observe: c.observeStatus, history: c}

			wantError(t, r.freeSpace(t.Context(), false), "")

			if got := c.clearedAt.Unix() % slot; got < lastStop {
				t.Errorf("the alarm is cleared in second %d of a time slot, want %d or later", got, lastStop)
			}
		})
	}
}
