package frequent

import (
	"encoding/json"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestDirectoryOf36da1112 reads a sample that the code of that commit has written, and that is never rewritten. By the clock of
// synctest, a cluster wrote ten revisions a minute for nine minutes, with compactions and a daily snapshot. It was then
// restored to revision 50, and had the revisions 1010 to 1030 in the minutes 11 to 13.
func TestDirectoryOf36da1112(t *testing.T) {
	dir := backup.Directory(t.TempDir())
	must(0, os.CopyFS(string(dir), os.DirFS("testdata/36da1112")))
	synctest.Test(t, func(t *testing.T) {
		start, snapshots := time.Now(), catalogOf(dir, nil)
		wantAt := func(minute time.Duration, revision int64) {
			t.Helper()
			c := must(snapshots.Choose(t.Context(), "", snapcatalog.Query{At: snapcatalog.Moment{Time: start.Add(minute * time.Minute)}}))
			var d data
			must(0, json.Unmarshal(must(decoder.DecodeAll(must(os.ReadFile(c.Location())), nil)), &d))
			if c.At.Revision != revision || revision < d.Compacted || revision > d.Revision || len(c.Warnings) > 0 {
				t.Errorf("minute %d leads to revision %d of %+v, with the warnings %q", minute, c.At.Revision, d, c.Warnings)
			}
		}

		pass(14 * time.Minute)
		listing := must(snapshots.List(t.Context()))
		latest := must(snapshots.Choose(t.Context(), "", snapcatalog.Query{}))
		if latest.Revision != 1030 || latest.Timeline.Base.Revision != 50 || len(listing.Forks) != 1 {
			t.Fatalf("the latest is %+v, with the forks %+v", latest, listing.Forks)
		}

		daily := must(snapshots.Choose(t.Context(), "", snapcatalog.Query{At: snapcatalog.Moment{Revision: 50}}))
		if daily.IsFrequent() || daily.Timeline.ID != latest.Timeline.Parent {
			t.Errorf("revision 50 leads to %+v", daily)
		}

		d := backup.Destination{Store: dir, Cluster: joiner.Cluster{ID: latest.Cluster}, Timeline: latest.Timeline}
		r := Ring{Destination: d, Budget: snapring.DefaultBudget, Member: 1}
		wantOutcome(t, r, data{Cluster: 2, Revision: 1040, Compacted: 1020, Users: 1}, Snapshotted)
		for minute, revision := range map[time.Duration]int64{1: 10, 2: 20, 3: 30, 6: 60, 7: 70, 8: 80, 9: 90, 11: 1010, 12: 1020, 13: 1030, 14: 1040} {
			wantAt(minute, revision)
		}

		want := snapring.Window{From: start.Add(11 * time.Minute), Until: time.Now()}
		if got := must(Inspect(t.Context(), dir, nil, r.Timeline.ID)).Window; !got.From.Equal(want.From) || !got.Until.Equal(want.Until) || !got.Resembles(want) {
			t.Errorf("the window is %+v, and not %+v", got, want)
		}
	})
}

func TestChangeOfUsersAfterAnUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0)
		s.olderHostWrites()
		s.tick()
		pass(time.Second)
		before := time.Now()
		s.change(func(d *data) { d.Users++ })
		s.tick()
		s.wantStateAt(before)
	})
}

func TestGapIsReportedAcrossReleases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 0)
		s.change(func(d *data) { d.Revision++ })
		s.compact()
		pass(time.Hour)
		s.tick()
		gap := s.report.Window.LastGap
		if windows := s.windows(); len(windows) != 2 || !gap.Equal(windows[1].From.Time) {
			t.Fatalf("the windows are %v, and status reports %+v", windows, s.report.Window)
		}

		s.olderHostWrites()
		if s.tick(); !s.report.Window.LastGap.Equal(gap) {
			t.Errorf("after an older release has written the index, status reports %+v", s.report.Window)
		}
	})
}
