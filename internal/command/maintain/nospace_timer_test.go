package maintain

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestWhenTheTimerFreesSpace(t *testing.T) {
	const noSpace, byDefault = joiner.AlarmNoSpace, confload.DefaultRetention
	for name, c := range map[string]struct {
		inUse     int64
		alarms    string
		retention confload.Retention
		want      bool
	}{
		"below 70%":                  {699, "", byDefault, false},
		"at 70%":                     {700, "", byDefault, true},
		"within a chosen retention":  {990, "", confload.ChosenRetention, false},
		"the alarm overrides that":   {990, noSpace, confload.ChosenRetention, true},
		"another member is full":     {100, noSpace, byDefault, true},
		"compaction is turned off":   {990, "", confload.KeepsAll, false},
		"a member may be corrupt":    {990, "CORRUPT " + noSpace, byDefault, false},
		"the size in use is unknown": {0, noSpace, byDefault, false},
	} {
		s := joiner.Status{Self: 1, Cluster: newCluster().Cluster}
		s.Cluster.Alarms = strings.Fields(c.alarms)
		s.Cluster.Members[0].Details = joiner.Details{DBInUse: c.inUse}
		if _, got := fillOf(s, 1000, c.retention); got != c.want {
			t.Errorf("%s: due is %t, want %t", name, got, c.want)
		}
	}
}

func TestWhenAHostDefragmentsItsMember(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		change func(*spaceFacts)
		want   spaceStep
	}{
		"it is the first":           {func(*spaceFacts) {}, defragmentOwn},
		"its disk has no room":      {func(f *spaceFacts) { f.hasRoom = false }, leaveAsItIs},
		"another member is blocked": {func(f *spaceFacts) { f.calmSince = time.Time{} }, awaitTurn},
		"it has just failed":        {func(f *spaceFacts) { f.record.FailedDefragmentation.Time = now.Add(-time.Minute) }, leaveAsItIs},
		"etcd is still deleting":    {func(f *spaceFacts) { f.isDeleting = true }, awaitDeletion},
	} {
		cluster := newCluster().Cluster
		cluster.Members[1].Details = joiner.Details{DBSize: 100, DBInUse: 10, DBQuota: 100}
		f := spaceFacts{
			fill: fill{true, 100, 10, 100}, status: joiner.Status{Self: 2, Cluster: cluster},
			usage: usage{current: 10}, mayBeFreed: true, hasRoom: true, now: now, calmSince: now,
		}
		if c.change(&f); f.next() != c.want {
			t.Errorf("%s: the step is %d, want %d", name, f.next(), c.want)
		}
	}
}

const mb = 1_000_000

// fillingCluster is a cluster of three with a quota of 100 MB, whose first member leads. Each host runs its own timer.
type fillingCluster struct {
	*fullCluster
	t *testing.T

	state        sync.Mutex
	current, old int64 // the bytes of the rows
	compacted    int64
	repacksTo    int64 // the size after a defragmentation, if that is more than current
	defragTakes  time.Duration
	blocked      []joiner.ID
	scans        int
	compactedAt  time.Time

	keys  hosttest.Store
	hosts [3]fillingHost
}

type fillingHost struct {
	history, snapshots string
	cannotSave         bool
	retention          confload.Retention
	lastError          error
}

func newFillingCluster(t *testing.T, current, old int64) *fillingCluster {
	c := &fillingCluster{fullCluster: newFullCluster(), t: t, current: current, old: old, defragTakes: 10 * time.Second}
	for i := range c.hosts {
		c.hosts[i] = fillingHost{history: t.TempDir(), snapshots: t.TempDir(), retention: confload.DefaultRetention}
		c.Members[i].Details = joiner.Details{Version: "3.6.16", DBSize: current + old, DBInUse: current + old, DBQuota: 100 * mb}
	}
	if current+old < 90*mb {
		c.Members[0].Alarms = nil
	}
	return c
}

func (c *fillingCluster) extent() (extent, error) {
	c.state.Lock()
	defer c.state.Unlock()
	return extent{c.compacted, 42}, nil
}

func (c *fillingCluster) usage() (u usage, _ error) {
	c.state.Lock()
	defer c.state.Unlock()
	c.scans++
	u = usage{extent: extent{c.compacted, 42}, current: c.current, old: c.old}
	u.writers.add("/app/key", c.old)
	return u, nil
}

func (c *fillingCluster) Compact(_ context.Context, _ joiner.ID, m joiner.Member, revision int64) error {
	c.state.Lock()
	defer c.state.Unlock()
	c.record("%s compacts to %d", m.ID, revision)
	c.compacted, c.old, c.compactedAt = revision, 0, time.Now()
	for i := range c.Members {
		c.Members[i].Details.DBInUse = max(c.current, c.repacksTo)
	}
	return nil
}

func (c *fillingCluster) MoveLeader(ctx context.Context, cluster joiner.ID, m joiner.Member) error {
	c.state.Lock()
	defer c.state.Unlock()
	return c.fullCluster.MoveLeader(ctx, cluster, m)
}

func (c *fillingCluster) Defragment(ctx context.Context, _ joiner.ID, m joiner.Member) error {
	c.state.Lock()
	c.record("defragment %s", m.ID)
	if c.blocked = append(c.blocked, m.ID); len(c.blocked) > 1 || c.Leader == m.ID {
		c.t.Errorf("the members %s are blocked, and %s leads", c.blocked, c.Leader)
	}
	c.state.Unlock()

	sleep.For(ctx, c.defragTakes)

	c.state.Lock()
	defer c.state.Unlock()
	c.blocked = slices.DeleteFunc(c.blocked, func(id joiner.ID) bool { return id == m.ID })
	if c.defragErr == nil {
		c.Members[m.ID-1].Details.DBSize = max(c.current+c.old, c.repacksTo)
	}
	return c.defragErr
}

func (c *fillingCluster) Serves(_ context.Context, _ joiner.ID, m joiner.Member) error {
	c.state.Lock()
	defer c.state.Unlock()
	if slices.Contains(c.blocked, m.ID) {
		return errors.New("it is blocked")
	}
	return nil
}

func (c *fillingCluster) ClearNoSpace(context.Context, joiner.ID) error {
	c.state.Lock()
	defer c.state.Unlock()
	c.record("clear")
	c.Members[0].Alarms = nil
	return nil
}

// runOnce is one run of the timer on the host of a member. The host's directory has a snapshot of the current revision,
// unless it cannot save one.
func (c *fillingCluster) runOnce(ctx context.Context, id joiner.ID) {
	h, r := &c.hosts[id-1], newRun()
	r.Snapshots.Config = backup.Config{Dir: h.snapshots, Keep: 1}
	r.Unit = etcdunit.Of(generator.Unit{})
	if h.cannotSave {
		r.Snapshots.Dir = os.DevNull
	} else {
		last := snapdir.Name{At: time.Now(), Cluster: c.ID, Revision: 42}
		wantError(c.t, os.WriteFile(filepath.Join(h.snapshots, last.String()), nil, 0o600), "")
	}

	parts := partsOf(r)
	parts.Settings.HistoryDir, parts.Settings.Policy = h.history, joiner.Policy{Snapshots: true, DataDir: h.history}
	parts.Store, parts.Observer = func(joiner.ID) etcdapi.Store { return &c.keys }, observerOn{c, id}
	parts.Probes = noV2Data{}
	r.spaceAPI, r.database = c, func(context.Context) ownDatabase { return c }
	r.observation = sync.OnceValues(func() (joiner.Observation, error) { return parts.Observer.Observe(ctx, parts.Settings) })
	h.lastError = r.freeSpaceWith(ctx, h.retention)
}

// runTimers runs the timers of some hosts for a time. They begin at these seconds, and a negative one means no timer.
func (c *fillingCluster) runTimers(duration time.Duration, beginAt ...int) {
	ctx, cancel := context.WithTimeout(c.t.Context(), duration)
	defer cancel()
	var timers sync.WaitGroup
	for i, second := range beginAt {
		timers.Go(func() {
			for pause := time.Duration(second) * time.Second; second >= 0 && sleep.For(ctx, pause) && ctx.Err() == nil; pause = 55 * time.Second {
				c.runOnce(c.t.Context(), joiner.ID(i+1))
			}
		})
	}
	timers.Wait()
}

func (c *fillingCluster) events() (all []string) {
	for _, h := range c.hosts {
		for _, e := range (healing.Log{Dir: statedir.HealedDir(h.history)}).Recent(c.t.Context(), time.Now()) {
			all = append(all, fmt.Sprint(e.Kind, ": ", e.Cause))
		}
	}
	return all
}

func TestTimersFreeAFullDatabase(t *testing.T) {
	const inOrder = "defragment 2, defragment 3, move to 2, defragment 1, clear"
	const ofOldRevisions = `space-freed: old revisions took 90.0 MB of the quota of 100.0 MB, mostly of keys that begin with "/app/key" (90.0 MB)`
	for name, want := range map[string]struct {
		change       func(*fillingCluster)
		timers       []int
		within       time.Duration
		calls, event string
	}{
		"the leader's timer is first": {timers: []int{0, 30, 59}, within: 2 * time.Minute, calls: "1 compacts to 42, " + inOrder, event: ofOldRevisions},
		"the leader's timer is last":  {timers: []int{55, 1, 0}, within: 2 * time.Minute, calls: "1 compacts to 42, " + inOrder, event: ofOldRevisions},
		"the leader's host saves no snapshot": {
			change: func(c *fillingCluster) { c.hosts[0].cannotSave = true },
			timers: []int{0, 20, 10}, within: 4 * time.Minute, calls: "3 compacts to 42, " + inOrder, event: ofOldRevisions,
		},
		"no host saves a snapshot": {
			change: func(c *fillingCluster) {
				c.hosts[0].cannotSave, c.hosts[1].cannotSave, c.hosts[2].cannotSave = true, true, true
			},
			timers: []int{0, 20, 10}, within: time.Hour,
		},
		"a host has no timer": {
			timers: []int{0, -1, 10}, within: time.Hour, calls: "1 compacts to 42, defragment 3, move to 2, defragment 1",
		},
		"a host has no timer, and the others have long known of the alarm": {
			change: func(c *fillingCluster) {
				for _, h := range c.hosts {
					wantError(c.t, statedir.SpaceFileOf(h.history).Save(statedir.SpaceRecord{Due: time.Now().Add(-time.Hour)}), "")
				}
			},
			timers: []int{0, -1, 10}, within: time.Hour, calls: "1 compacts to 42, defragment 3, move to 2, defragment 1",
		},
		"a defragmentation outlasts the turns of the others": {
			change: func(c *fillingCluster) { c.defragTakes = 7 * time.Minute },
			timers: []int{0, 0, 0}, within: time.Hour, calls: "1 compacts to 42, " + inOrder, event: ofOldRevisions,
		},
		"etcd has compacted by itself": {
			change: func(c *fillingCluster) { _ = c.Compact(c.t.Context(), 0, joiner.Member{}, 40); c.calls = nil },
			timers: []int{0, 20, 10}, within: 2 * time.Minute, calls: inOrder, event: "space-freed: unused space took 90.0 MB of the quota of 100.0 MB",
		},
		"compaction is turned off": {
			change: func(c *fillingCluster) {
				for i := range c.hosts {
					c.hosts[i].retention = confload.KeepsAll
				}
			},
			timers: []int{0, 20, 10}, within: time.Hour,
		},
		"current keys fill it": {
			change: func(c *fillingCluster) { c.current, c.old = 99*mb, mb },
			timers: []int{0, 20, 10}, within: time.Hour,
		},
		"they take more than their rows suggest": {
			change: func(c *fillingCluster) { c.current, c.old, c.repacksTo = 60*mb, 0, 99*mb },
			timers: []int{-1, 0, -1}, within: time.Hour, calls: "defragment 2",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newFillingCluster(t, 10*mb, 90*mb)
				if want.change != nil {
					want.change(c)
				}
				c.runTimers(want.within, want.timers...)
				if want.event != "" { // a host reports its part in its first run after the alarm
					c.runTimers(time.Second, 0, 0, 0)
				}

				if got := strings.Join(c.calls, ", "); got != want.calls {
					t.Errorf("the calls are\n%s\nwant\n%s", got, want.calls)
				}
				if got := slices.Compact(c.events()); strings.Join(got, "; ") != want.event {
					t.Errorf("the events are %q, want %q", got, want.event)
				}
			})
		})
	}
}

func TestFailedDefragmentationIsRepeatedAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFillingCluster(t, 10*mb, 90*mb)
		c.defragErr = errors.New("the disk fails")
		c.runTimers(retryPause+5*time.Minute, -1, 0, -1)

		if got, want := strings.Join(c.calls, ", "), "2 compacts to 42, defragment 2, defragment 2"; got != want {
			t.Errorf("the calls are %s, want %s", got, want)
		}
		wantError(t, c.hosts[1].lastError, "the disk fails; this host tries again at")
	})
}

func TestEarlyCompaction(t *testing.T) {
	const early = `compacted-early: old revisions took 70.0 MB of the quota of 100.0 MB, mostly of keys that begin with "/app/key" (70.0 MB)`
	for name, want := range map[string]struct {
		current    int64
		cannotSave bool
		calls      string
		notBefore  time.Duration
		scans      int
	}{
		"old revisions":                       {current: 10 * mb, calls: "1 compacts to 42", notBefore: 20*time.Second + watchGrace, scans: 3},
		"the leader's host saves no snapshot": {current: 10 * mb, cannotSave: true, calls: "2 compacts to 42", notBefore: followerDelay},
		"current keys":                        {current: 70 * mb, scans: 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, began := newFillingCluster(t, want.current, 80*mb-want.current), time.Now()
				c.hosts[0].cannotSave = want.cannotSave
				c.runTimers(time.Hour, 20, 0, 10)

				if got := strings.Join(c.calls, ", "); got != want.calls {
					t.Fatalf("the calls are %s, want %s", got, want.calls)
				}
				if want.calls != "" && (c.compactedAt.Sub(began) < want.notBefore || !slices.Equal(c.events(), []string{early})) {
					t.Errorf("it was compacted after %s with the events %q, want at least %s", c.compactedAt.Sub(began), c.events(), want.notBefore)
				}
				if want.scans != 0 && c.scans != want.scans {
					t.Errorf("the hosts have read their databases %d times, want %d", c.scans, want.scans)
				}
			})
		})
	}
}

// observerOn shows the cluster as the host of one member sees it.
type observerOn struct {
	*fillingCluster
	member joiner.ID
}

func (o observerOn) Observe(ctx context.Context, _ settings.Settings) (joiner.Observation, error) {
	o.state.Lock()
	defer o.state.Unlock()
	seen, err := o.fakeCluster.Observe(ctx)
	seen.Disk = joiner.Disk{State: joiner.DiskData, Running: true, ClusterID: o.ID, MemberID: o.member}
	return seen, err
}

// noV2Data answers the requests with which a snapshot begins.
type noV2Data struct{ host.Probes }

func (noV2Data) V2Data(context.Context, joiner.ID) joiner.V2Data { return joiner.V2Data{} }

func (noV2Data) RangeAt(context.Context, joiner.ID, joiner.ID, *pb.RangeRequest) (*pb.RangeResponse, error) {
	return nil, errInjected
}
