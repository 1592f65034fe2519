package risk

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestFindSharing(t *testing.T) {
	stored := func(timeline snapcatalog.TimelineID, cluster joiner.ID, member string) backup.Stored {
		m := backup.Manifest{Name: string(timeline), Cluster: cluster, Revision: 5, Quorum: true}
		m.Members = []string{member}
		m.Time = time.Now().Add(time.Duration(cluster)*time.Minute - time.Hour)
		m.Timeline = snapcatalog.Timeline{ID: timeline, Cluster: cluster}
		return backup.Stored{Manifest: m, Store: backup.Directory("/backups")}
	}
	own, others, namesake := stored("a", 1, "n1"), stored("b", 2, "n1-2390"), stored("c", 3, "n1")
	restored := stored("d", 4, "n2")
	restored.Timeline.Earlier = []snapcatalog.Position{{Timeline: "a", Cluster: 1, Revision: 5, Replaced: true}}

	const db, unknown = "db.service", "another cluster"
	for name, c := range map[string]struct {
		snapshots []backup.Stored
		otherUnit string
		cluster   joiner.ID
		want      sharing
	}{
		"the only unit":            {[]backup.Stored{own, namesake}, "", 1, sharing{}},
		"the only unit, renamed":   {[]backup.Stored{others}, "", 0, sharing{}},
		"the only unit, restored":  {[]backup.Stored{own, restored}, "", 0, sharing{}},
		"the other has saved none": {[]backup.Stored{own}, db, 1, sharing{with: db}},
		"both have saved":          {[]backup.Stored{own, namesake}, db, 1, sharing{with: db, timeline: "a"}},
		"and this one is restored": {[]backup.Stored{own, others, restored}, db, 4, sharing{with: db, timeline: "d"}},
		"only the other has saved": {[]backup.Stored{others}, db, 1, sharing{with: db, isUnclear: true}},
		"reinstalled":              {[]backup.Stored{own, others}, db, 0, sharing{with: db, timeline: "a"}},
		"with the same names":      {[]backup.Stored{own, namesake}, db, 0, sharing{with: db, isUnclear: true}},
		"before the other starts":  {[]backup.Stored{own, others}, "", 0, sharing{with: unknown, timeline: "a"}},
	} {
		if got := findSharing(backup.Listing{Snapshots: c.snapshots}, c.otherUnit, c.cluster, "n1"); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOfferedRestoreFromASharedDirectory(t *testing.T) {
	for shared, want := range map[sharing]string{
		{with: "db.service", timeline: "a"}:   "restore --yes --timeline=a " + backup.DefaultDir,
		{with: "db.service", isUnclear: true}: "snapshot list --unit=etcd.service " + backup.DefaultDir,
	} {
		got := OwnHost{shared: shared}.restoreFrom(backup.DefaultDir, "etcd.service").String()
		if !strings.Contains(got, want) {
			t.Errorf("with %+v, the advice is %q, want %q in it", shared, got, want)
		}
	}
}
