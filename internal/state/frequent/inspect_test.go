package frequent

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/snapshot"
)

func TestWindowAgreesWithTheListingAfterACompaction(t *testing.T) {
	type revisions struct{ oldest, last int64 }
	for name, c := range map[string]struct {
		saved  []revisions
		hasGap bool
	}{
		"no snapshot before it": {nil, true},
		"a snapshot before it":  {[]revisions{{1, 16}}, false},
		"two compactions":       {[]revisions{{1, 8}, {8, 16}}, false},
		"only the first saved":  {[]revisions{{1, 8}}, true},
		"only the second saved": {[]revisions{{8, 16}}, true},
	} {
		r, db := ringIn(backup.Directory(t.TempDir())), &counter{}
		writeAndSave(t, r, db, 1)
		for _, s := range c.saved {
			file := snapshot.Name{At: time.Now(), Cluster: 1, Revision: s.last}.String()
			m := backup.Manifest{Format: backup.ManifestFormat, Name: file, Cluster: 1, Timeline: r.Timeline, Quorum: true, Oldest: s.oldest, Revision: s.last}
			putObject(t, r.Store, file, []byte("data"))
			putObject(t, r.Store, file+backup.ManifestSuffix, m.Sign(r.Keys))
		}
		db.Revision = 20 // compacted to 16
		writeAndSave(t, r, db, 1)

		if w := must(Inspect(t.Context(), r.Store, r.Keys, r.Timeline.ID)).Window; w.LastGap.IsZero() == c.hasGap {
			t.Errorf("%s: the window is %+v", name, w)
		}
		entries := must(catalogOf(r.Store, r.Keys).List(t.Context())).ForRules().Entries
		if listed := snapcatalog.HistoryOf(entries, r.Timeline).Windows(); (len(listed) > 1) != c.hasGap {
			t.Errorf("%s: the listing has the periods %v", name, listed)
		}
	}
}
