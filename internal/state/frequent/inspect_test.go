package frequent

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
)

func TestWindowAgreesWithTheListingAfterACompaction(t *testing.T) {
	type revisions struct{ oldest, last int64 }
	for name, c := range map[string]struct {
		saved []revisions
		lost  string
	}{
		"no snapshot before it": {nil, "2-15 "},
		"a snapshot before it":  {[]revisions{{1, 16}}, ""},
		"two compactions":       {[]revisions{{1, 8}, {8, 16}}, ""},
		"only the first saved":  {[]revisions{{1, 8}}, "9-15 "},
		"only the second saved": {[]revisions{{8, 16}}, "2-7 "},
	} {
		r, db := ringIn(backup.Directory(t.TempDir())), &counter{}
		writeAndSave(t, r, db, 1)
		for _, s := range c.saved {
			file := snapdir.Name{At: time.Now(), Cluster: 1, Revision: s.last}.String()
			m := backup.Manifest{Format: backup.ManifestFormat, Name: file, Cluster: 1, Timeline: r.Timeline, Quorum: true, Oldest: s.oldest, Revision: s.last}
			putObject(t, r.Store, file, []byte("data"))
			putObject(t, r.Store, file+backup.ManifestSuffix, m.Sign(r.Keys))
		}
		db.Revision = 20 // compacted to 16
		writeAndSave(t, r, db, 1)

		w := must(Inspect(t.Context(), r.Store, r.Keys, r.Timeline.ID)).Window
		var lost string
		for _, g := range w.Gaps {
			lost += fmt.Sprintf("%d-%d ", g.First, g.Last)
		}
		if lost != c.lost || w.LastGap.IsZero() != (c.lost == "") {
			t.Errorf("%s: the window is %+v", name, w)
		}
		entries := must(catalogOf(r.Store, r.Keys).List(t.Context())).ForRules().Entries
		if listed := snapcatalog.HistoryOf(entries, r.Timeline).Windows(); (len(listed) > 1) != (c.lost != "") {
			t.Errorf("%s: the listing has the periods %v", name, listed)
		}
	}
}

func TestWindowHasEachPauseWithinASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, db := ringIn(backup.Directory(t.TempDir())), &counter{}
		writeAndSave(t, r, db, 1)

		var want []snapring.Gap
		for range 2 {
			pass(time.Minute)
			writeAndSave(t, r, db, 1)
			before := time.Now()
			pass(10 * time.Minute)
			writeAndSave(t, r, db, 1)
			want = append(want, snapring.Pause(before, time.Now()))
		}

		if got := must(Inspect(t.Context(), r.Store, r.Keys, r.Timeline.ID)).Window.Gaps; fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
