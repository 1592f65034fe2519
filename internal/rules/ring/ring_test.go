package ring

import (
	"strconv"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// cluster gets one write per second, and compacts as etcd's periodic compactor does. Its snapshots do not compress.
type cluster struct {
	tick, retention time.Duration
	size, budget    int64

	now         time.Time
	slots       []Slot
	checkpoints catalog.Checkpoints
	manifests   map[string]catalog.Entry
}

func revisionAt(t time.Time) int64 { return max(1, 1+int64(t.Sub(start)/time.Second)) }

func (c *cluster) snapshot() {
	c.now = c.now.Add(c.tick)
	kept, freed := MakeRoom(c.slots, Demand{DatabaseSize: c.size, Budget: c.budget, Now: c.now})
	for _, s := range freed {
		delete(c.manifests, s.Name)
	}
	revision, oldest := revisionAt(c.now), revisionAt(c.now.Truncate(c.retention).Add(-c.retention))
	c.checkpoints = c.checkpoints.Add(catalog.NewCheckpoint(revision, c.now)).From(oldest)
	name := strconv.FormatInt(revision, 10)
	c.slots = append(kept, Slot{Name: name, Size: c.size, From: c.checkpoints[0].Revision, Revision: revision, Until: c.now})
	c.manifests[name] = catalog.Entry{Location: name, Revision: revision, Oldest: oldest, Checkpoints: c.checkpoints}
}

// wantCovered asks the rules of a restore for the period before now.
func (c *cluster) wantCovered(t *testing.T, period time.Duration) {
	t.Helper()
	var entries []catalog.Entry
	for _, e := range c.manifests {
		entries = append(entries, e)
	}
	h, from := catalog.HistoryOf(entries, catalog.Timeline{}), c.now.Add(-period)
	if w := h.Windows(); len(w) != 1 || w[0].From.Time.After(from) || !w[0].Until.Time.Equal(c.now) {
		t.Fatalf("at %s, the windows are %v", c.now, w)
	}
	for revision := revisionAt(from); revision <= revisionAt(c.now); revision += 599 {
		if _, found := h.Containing(revision); !found {
			t.Fatalf("at %s, revision %d is lost", c.now, revision)
		}
	}
}

func TestCoverageWithinTheBudget(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		cluster
		runs, covers time.Duration
		maxSlots     int
	}{
		"a year with setup's compaction": {cluster{tick: time.Minute, retention: time.Hour, size: 10e6}, 365 * day, Retention, 175},
		"the shortest interval":          {cluster{tick: MinInterval, retention: time.Hour, size: 10e6}, 9 * day, Retention, 175},
		"Kubernetes":                     {cluster{tick: time.Minute, retention: 5 * time.Minute, size: 1e6}, 8 * day, Retention, MaxSlots},
		"no compaction":                  {cluster{tick: time.Minute, retention: 9999 * day, size: 10e6}, 20 * day, Retention, 25},
		"too large for a week":           {cluster{tick: time.Minute, retention: time.Hour, size: 100e6}, 9 * day, day, 40},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() {
				c.runs, c.covers = day, day/2
			}
			c.now, c.budget, c.manifests = start, DefaultBudget, map[string]catalog.Entry{}
			for ticks := 0; c.now.Sub(start) < c.runs; ticks++ {
				c.snapshot()
				if TotalSize(c.slots) > c.budget || len(c.slots) > c.maxSlots {
					t.Fatalf("at %s, %d slots take %d bytes", c.now, len(c.slots), TotalSize(c.slots))
				}
				if c.now.Sub(start) <= c.covers+c.tick {
					continue
				}
				if c.slots[0].From > revisionAt(c.now.Add(-c.covers)) {
					t.Fatalf("at %s, the oldest slot is %+v", c.now, c.slots[0])
				}
				if ticks%4001 == 0 { // a gap would last for a week
					c.wantCovered(t, c.covers)
				}
			}
		})
	}
}

func TestNeitherClockNorBudgetClearsTheRing(t *testing.T) {
	c := cluster{tick: time.Minute, retention: time.Hour, size: 1e6, budget: DefaultBudget, now: start, manifests: map[string]catalog.Entry{}}
	for range 1000 {
		c.snapshot()
	}
	if _, freed := MakeRoom(c.slots, Demand{DatabaseSize: c.size, Budget: c.budget, Now: start.AddDate(10, 0, 0)}); len(freed) != 1 {
		t.Errorf("a clock that is ahead frees %v", freed)
	}
	if kept, _ := MakeRoom(c.slots, Demand{DatabaseSize: c.size, Budget: 1, Now: c.now}); len(kept) != 2 || kept[1] != c.slots[len(c.slots)-1] {
		t.Errorf("a tiny budget leaves %v", kept)
	}
}

func TestSchedule(t *testing.T) {
	for _, c := range []struct {
		every time.Duration
		size  int64
		age   time.Duration
		due   bool
	}{
		{0, 10e6, time.Second, true},
		{0, 200e6, 5 * time.Minute, false},
		{0, 200e6, -time.Hour, true},
		{0, 8e9, 29 * time.Minute, false},
		{0, 8e9, 30*time.Minute - time.Second, true},
		{MinInterval, 8e9, 9 * time.Second, true},
		{5 * time.Minute, 1, 4 * time.Minute, false},
	} {
		if Schedule(c.every).IsDue(c.size, c.age) != c.due {
			t.Errorf("wrong for %+v", c)
		}
	}
}
