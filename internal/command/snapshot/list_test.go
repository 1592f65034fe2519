package snapshot

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

var noon = time.Date(2026, 12, 19, 12, 0, 0, 0, time.UTC)

func TestTextShowsPeriodsAndGaps(t *testing.T) {
	var l backup.Listing
	for hour, name := range []string{"older", "newer"} {
		at, revision := noon.Add(time.Duration(hour)*time.Hour), int64(10+10*hour)
		l.Snapshots = append(l.Snapshots, backup.Stored{Store: backup.Directory("/d"),
			Name: name, Size: 1000, Cluster: 1, Timeline: snapcatalog.Timeline{ID: "t", Cluster: 1}, Quorum: true, Time: at, Revision: revision,
			Checkpoints: snapcatalog.Checkpoints{{Time: at.Add(-time.Minute), Revision: revision - 1}, {Time: at, Revision: revision}}})
	}

	text := screen.Pipe.Render(NewList(l, snapcatalog.Query{Now: noon.In(time.FixedZone("CET", 3600))}))
	want := `  from 2026-12-19 12:59:00 to 2026-12-19 13:00:00 CET (revisions 9 to 10)
  from 2026-12-19 13:59:00 to 2026-12-19 14:00:00 CET (revisions 19 to 20), after a gap of 59m0s
`
	if !strings.HasSuffix(text, want) || strings.Contains(text, "older") || !strings.Contains(text, "newer  latest") {
		t.Errorf("got:\n%s\nwant only the newer snapshot, as the latest, and then:\n%s", text, want)
	}

	l.Snapshots[1].PassedOver = true
	text = screen.Pipe.Render(NewList(l, snapcatalog.Query{Now: noon}))
	if want := "passed over if a restore"; !strings.Contains(text, want) {
		t.Errorf("got:\n%s\nwant %q", text, want)
	}
}

func TestListNamesSnapshotsOfAnotherSecret(t *testing.T) {
	ofHour := func(hour int) backup.Stored {
		return backup.Stored{Store: backup.Directory("/d"),
			Name: fmt.Sprint(hour), Cluster: 1, Timeline: snapcatalog.Timeline{ID: "t", Cluster: 1}, Quorum: true,
			Time: noon.Add(time.Duration(hour) * time.Hour), Revision: int64(10 + hour)}
	}
	before, after := ofHour(0), ofHour(1)
	before.Unverified = &signed.SignatureError{MissingSecret: "0000000b", Signers: []string{"0000000a"}}

	list := NewList(backup.Listing{Snapshots: []backup.Stored{before, after}}, snapcatalog.Query{Now: noon})
	if warnings := strings.Join(list.warnings, "\n"); !strings.Contains(warnings, "only with 0000000a") {
		t.Errorf("the warnings do not name the former secret: %q", warnings)
	}
}

func TestPruneDeletesOnlyWhatItHasShown(t *testing.T) {
	dir, ctx := backup.Directory(t.TempDir()), t.Context()
	var names []string
	for day, suffix := range []string{"", ".gz", ""} {
		names = append(names, snapdir.Name{At: noon.AddDate(0, 0, day), Cluster: 1, Revision: int64(1 + day)}.String()+suffix)
		if err := dir.Put(ctx, names[day], []byte("data")); err != nil {
			t.Fatal(err)
		}
	}

	l, err := backup.Catalog{Stores: []backup.Store{dir}}.List(ctx)
	plan := PlanPruning(l, l.Prunable(snapcatalog.Thinning{}, time.Now()), snapcatalog.Query{Now: noon.AddDate(1, 0, 0)})
	text := screen.Pipe.Render(plan)
	if err != nil || !strings.Contains(text, names[0]) || plan.Kept != 2 {
		t.Fatalf("got %v and the plan:\n%s\nwant it to delete only %s", err, text, names[0])
	}

	err = plan.Delete(ctx, nil)
	if left, _ := dir.List(ctx); err != nil || len(left) != 2 || left[0].Name != names[1] {
		t.Errorf("left %v, %v", left, err)
	}
}

func TestTextKeepsAFrequentSnapshotWhoseChangesReachFurthest(t *testing.T) {
	frequent := Snapshot{File: "frequent", Frequent: true, stored: backup.Stored{Manifest: backup.Manifest{Revision: 30}}}
	daily := Snapshot{File: "daily", stored: backup.Stored{Manifest: backup.Manifest{Revision: 10}}}
	if got := withoutOlderFrequent([]Snapshot{frequent, daily}); len(got) != 2 {
		t.Errorf("got %d rows, want both", len(got))
	}
}

func TestListSaysWhatARestoreBrings(t *testing.T) {
	taken := noon.AddDate(0, 0, -3)
	s := backup.Stored{Store: backup.Directory("/d"), Changes: backup.Changes{After: 10, Taken: taken},
		Name: "frequent/t-0001.db.zst", Cluster: 1, Timeline: snapcatalog.Timeline{ID: "t", Cluster: 1}, Quorum: true,
		Time: noon, Revision: 99, AuthRevision: 3, HasOlderUsers: true,
		Checkpoints: snapcatalog.Checkpoints{{Time: taken, Revision: 10}, {Time: noon, Revision: 99}}}
	list := NewList(backup.Listing{Snapshots: []backup.Stored{s}}, snapcatalog.Query{Now: noon.Add(time.Minute)})

	drawn := screen.Terminal{Width: 120}.Render(list)
	verdict, cell := "from "+noon.Format(time.DateTime), noon.Format("Jan 02 15:04")
	for _, want := range []string{verdict, cell, " 99 ", "auth will then be off"} {
		if !strings.Contains(strings.Join(strings.Fields(drawn), " "), want) {
			t.Errorf("the screen lacks %q:\n%s", want, drawn)
		}
	}

	if got, want := screen.Pipe.Render(list), taken.Format(time.DateTime)+"  10 "; !strings.Contains(got, want) {
		t.Errorf("got:\n%s\nwant the time and the revision of the file among the details: %q", got, want)
	}
	if row, r := list.Snapshots[0], list.Restores; row.Revision != 10 || r.Revision != 99 || !r.OlderUsers.Equal(taken) {
		t.Errorf("got the row %+v and %+v, want revision 10 for the file, and 99 with older users for a restore", row, r)
	}
}

func TestListNamesTheKeys(t *testing.T) {
	var l backup.Listing
	for hour, key := range []string{"", "age1old", "age1old", "age1new"} {
		l.Snapshots = append(l.Snapshots, backup.Stored{Store: backup.Directory("/d"),
			Name: fmt.Sprint(hour), Cluster: 1, Quorum: true, Recipients: strings.Fields(key),
			Time: noon.Add(time.Duration(hour) * time.Hour), Revision: int64(10 + hour)})
	}

	text := screen.Pipe.Render(NewList(l, snapcatalog.Query{Now: noon}))
	want := "13:00 on, the snapshots need the private key of age1old...\nFrom " + noon.Format("Jan 02") +
		" 15:00 on, the snapshots need the private key of age1new...\n"
	if !strings.Contains(text, want) {
		t.Errorf("got:\n%s\nwant %q", text, want)
	}
}
