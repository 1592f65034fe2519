package maintain

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/mvccdb"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestWhenTheTimerFreesSpace(t *testing.T) {
	const noSpace, byDefault = joiner.AlarmNoSpace, confload.DefaultRetention
	for name, c := range map[string]struct {
		inUse     int64
		alarms    string
		retention confload.Retention
		leader    joiner.ID
		want      bool
	}{
		"below 70%":                  {699, "", byDefault, 1, false},
		"at 70%":                     {700, "", byDefault, 1, true},
		"on a follower's host":       {990, noSpace, byDefault, 2, false},
		"within a chosen retention":  {990, "", confload.ChosenRetention, 1, false},
		"the alarm overrides that":   {990, noSpace, confload.ChosenRetention, 1, true},
		"another member is full":     {100, noSpace, byDefault, 1, true},
		"compaction is turned off":   {990, noSpace, confload.KeepsAll, 1, false},
		"a member may be corrupt":    {990, "CORRUPT " + noSpace, byDefault, 1, false},
		"the size in use is unknown": {0, noSpace, byDefault, 1, false},
	} {
		s := joiner.Status{Self: 1, Cluster: newCluster().Cluster}
		s.Cluster.Leader, s.Cluster.Alarms = c.leader, strings.Fields(c.alarms)
		s.Cluster.Members[0].Details = joiner.Details{DBInUse: c.inUse}
		if _, got := fillOf(s, 1000, c.retention); got != c.want {
			t.Errorf("%s: due is %t, want %t", name, got, c.want)
		}
	}
}

func TestNewLeaderLetsTheFormerOneFinish(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		fill
		age  time.Duration
		want bool
	}{
		"defragmented just now": {fill{true, 100, 100, 1000}, time.Second, true},
		"nobody has finished":   {fill{true, 100, 100, 1000}, handoverPause, false},
		"only compacted":        {fill{true, 700, 100, 1000}, 0, false},
		"full":                  {fill{true, 990, 990, 1000}, 0, false},
		"before the alarm":      {fill{false, 700, 700, 1000}, 0, false},
	} {
		if got := c.mayBeAnothersWork(now.Add(-c.age), now); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// filling is a database at 80% of its quota, which still accepts writes.
type filling struct {
	*fullCluster
	scans int
}

func (f *filling) EachKey(ctx context.Context, cluster joiner.ID, visit func(string, int64)) error {
	f.scans++
	return f.fullCluster.EachKey(ctx, cluster, visit)
}

func (f *filling) Compact(_ context.Context, _ joiner.ID, m joiner.Member, revision int64) error {
	f.record("compact %s to %d", m.ID, revision)
	return nil
}

func TestEarlyCompaction(t *testing.T) {
	const all = "compact 1 to 42, compact 2 to 42, compact 3 to 42"
	for name, c := range map[string]struct {
		liveBytes int64
		saved     int64 // the revision of the last snapshot; no further one can be saved
		calls     string
		err       string
	}{
		"old revisions":              {liveBytes: 1e6, saved: 42, calls: all},
		"current keys":               {liveBytes: 7e6, saved: 42},
		"the backup lacks revisions": {liveBytes: 1e6, saved: 41, err: "no snapshot has it"},
	} {
		simulate(t, name, 3, func(s *simulation) {
			s.Cluster.Leader = 1
			for id := range joiner.ID(3) {
				s.Member(id + 1).Details = joiner.Details{DBSize: 8e6, DBInUse: 8e6, DBQuota: 10e6}
			}
			s.Parts.Settings.HistoryDir, s.Parts.Settings.Policy.Snapshots = s.TempDir(), true
			s.run.Snapshots.Config = backup.Config{Dir: s.TempDir(), Keep: 1, Recipients: []string{"age1bad"}}
			last := snapdir.Name{At: time.Now(), Cluster: s.Cluster.ID, Revision: c.saved}
			wantError(s.T, os.WriteFile(filepath.Join(s.run.Snapshots.Dir, last.String()), nil, 0o600), "")
			db := &filling{fullCluster: &fullCluster{fakeCluster: newCluster(), liveBytes: c.liveBytes}}
			s.run.spaceAPI = db

			for range 2 { // the size stays the same, as if the estimate had been wrong
				wantError(s.T, freeSpaceInTime(s.Context(), s.run), c.err)
			}
			db.wantCalls(s.T, c.calls)
			if db.scans != 1 {
				s.Errorf("two runs have read all keys %d times, want once", db.scans)
			}

			events := healing.Log{Dir: statedir.HealedDir(s.Parts.Settings.HistoryDir)}.Recent(s.Context(), time.Now())
			if isRecorded := len(events) == 1 && events[0].Kind == healing.CompactedEarly; isRecorded != (c.calls != "") {
				s.Errorf("got the events %v, want one exactly for a compaction", events)
			}
		})
	}
}

func TestSizeInDatabaseIsCloseToEtcds(t *testing.T) {
	for _, size := range []int{10, 200, 700, 1000, 1500, 2500, 10_000, 100_000} {
		db := mvccdb.New(t)
		var estimate int64
		for i := 0; estimate < 4<<20; i++ {
			key := fmt.Sprintf("/app/keys/%026d", i)
			db.Put(key, strings.Repeat("x", size))
			estimate += sizeInDatabase(int64(len(key) + size))
		}

		snapshot := db.Snapshot()
		if ratio := float64(estimate) / float64(len(snapshot)); ratio < 0.88 || ratio > 1.12 {
			t.Errorf("values of %d bytes take %d, and the estimate is %.2f times that", size, len(snapshot), ratio)
		}
	}
}
