package snapring_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// cluster gets one write per second, and compacts as etcd's periodic compactor does. Its snapshots do not compress.
type cluster struct {
	tick, retention time.Duration
	size, budget    int64

	now         time.Time
	slots       []snapring.Slot
	checkpoints snapcatalog.Checkpoints
	manifests   map[string]snapcatalog.Entry
}

func revisionAt(t time.Time) int64 { return max(1, 1+int64(t.Sub(start)/time.Second)) }

func (c *cluster) snapshot() {
	c.now = c.now.Add(c.tick)
	kept, freed := snapring.MakeRoom(c.slots, snapring.Demand{DatabaseSize: c.size, Budget: c.budget, Now: c.now})
	for _, s := range freed {
		delete(c.manifests, s.Name)
	}
	revision, oldest := revisionAt(c.now), revisionAt(c.now.Truncate(c.retention).Add(-c.retention))
	c.checkpoints = c.checkpoints.Add(snapcatalog.NewCheckpoint(revision, c.now)).From(oldest)
	name := strconv.FormatInt(revision, 10)
	c.slots = append(kept, snapring.Slot{Name: name, Size: c.size, From: c.checkpoints[0].Revision, Revision: revision, Until: c.now})
	c.manifests[name] = snapcatalog.Entry{Location: name, Revision: revision, Oldest: oldest, Checkpoints: c.checkpoints}
}

// wantCovered asks the rules of a restore for the period before now.
func (c *cluster) wantCovered(t *testing.T, period time.Duration) {
	t.Helper()
	var entries []snapcatalog.Entry
	for _, e := range c.manifests {
		entries = append(entries, e)
	}

	h, from := snapcatalog.HistoryOf(entries, snapcatalog.Timeline{}), c.now.Add(-period)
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
		"a month with setup's compaction": {cluster{tick: time.Minute, retention: time.Hour, size: 10e6}, 30 * day, snapring.Retention, 175},
		"the shortest interval":           {cluster{tick: snapring.MinInterval, retention: time.Hour, size: 10e6}, 9 * day, snapring.Retention, 175},
		"Kubernetes":                      {cluster{tick: time.Minute, retention: 5 * time.Minute, size: 1e6}, 8 * day, snapring.Retention, snapring.MaxSlots},
		"no compaction":                   {cluster{tick: time.Minute, retention: 9999 * day, size: 10e6}, 20 * day, snapring.Retention, 25},
		"too large for a week":            {cluster{tick: time.Minute, retention: time.Hour, size: 100e6}, 9 * day, day, 40},
	} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() {
				c.runs, c.covers = day, day/2
			}

			c.now, c.budget, c.manifests = start, snapring.DefaultBudget, map[string]snapcatalog.Entry{}
			for ticks := 0; c.now.Sub(start) < c.runs; ticks++ {
				c.snapshot()
				if snapring.TotalSize(c.slots) > c.budget || len(c.slots) > c.maxSlots {
					t.Fatalf("at %s, %d slots take %d bytes", c.now, len(c.slots), snapring.TotalSize(c.slots))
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
	c := cluster{tick: time.Minute, retention: time.Hour, size: 1e6, budget: snapring.DefaultBudget, now: start, manifests: map[string]snapcatalog.Entry{}}
	for range 1000 {
		c.snapshot()
	}
	if _, freed := snapring.MakeRoom(c.slots, snapring.Demand{DatabaseSize: c.size, Budget: c.budget, Now: start.AddDate(10, 0, 0)}); len(freed) != 1 {
		t.Errorf("a clock that is ahead frees %v", freed)
	}
	if kept, _ := snapring.MakeRoom(c.slots, snapring.Demand{DatabaseSize: c.size, Budget: 1, Now: c.now}); len(kept) != 2 || kept[1] != c.slots[len(c.slots)-1] {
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
		{snapring.MinInterval, 8e9, 9 * time.Second, true},
		{5 * time.Minute, 1, 4 * time.Minute, false},
	} {
		if snapring.Schedule(c.every).IsDue(c.size, c.age) != c.due {
			t.Errorf("wrong for %+v", c)
		}
	}
}

// hourly returns slots of 100 bytes, of which each has revisions of its own.
func hourly(count int) (slots []snapring.Slot) {
	for i := range int64(count) {
		until := start.Add(time.Duration(i) * time.Hour)
		slots = append(slots, snapring.Slot{Name: fmt.Sprint(i), Size: 100, From: 10 * i, Revision: 10*i + 10, Until: until})
	}
	return slots
}

func TestFullDisk(t *testing.T) {
	for _, c := range []struct {
		missing int64
		age     time.Duration
		freed   int
	}{{250, time.Minute, 0}, {250, time.Hour, 3}, {801, time.Hour, 0}} {
		d := snapring.Demand{DatabaseSize: 100, Budget: 1e6, Now: start, Missing: c.missing, Age: c.age}
		if kept, freed := snapring.MakeRoom(hourly(10), d); len(freed) != c.freed || len(kept) != 10-c.freed {
			t.Errorf("%+v: %d are kept, and %d freed", c, len(kept), len(freed))
		}
	}
}

func TestDiskShare(t *testing.T) {
	var share snapring.DiskShare
	for _, c := range []struct {
		hour, slots int
		free, want  int64
	}{
		{0, 10, 39000, 10000}, {1, 10, 0, 10000}, {25, 10, 0, 1200}, {50, 11, 0, 1200}, {51, 10, 7000, 2000},
	} {
		if share = share.After(hourly(c.slots), c.free, start.Add(time.Duration(c.hour)*time.Hour)); share.Bytes != c.want {
			t.Errorf("%+v: got %d", c, share.Bytes)
		}
	}
}

func TestChangingUsersDoNotDisplaceKeys(t *testing.T) {
	slots := hourly(5)
	for i := range 50 {
		kept, _ := snapring.MakeRoom(slots, snapring.Demand{DatabaseSize: 100, Budget: 1000, Now: start})
		slots = append(kept, snapring.Slot{Size: 100, From: 50, Revision: 50, Until: start, Fingerprint: fmt.Sprint(i)})
	}
	if !slices.Equal(slots[:5], hourly(5)) || len(slots) != 9 {
		t.Errorf("got %+v", slots)
	}
}
