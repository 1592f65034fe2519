package restore

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
)

// overLaterData returns a restore whose host has one more revision than the snapshot, and that revision.
func (s *site) overLaterData() (p *Prepared, last int64) {
	s.settings.Backup = backup.Config{Dir: s.snapshots, Keep: 7}
	s.restore() // for a write-ahead log
	timeline := snapcatalog.Timeline{ID: backup.NewTimelineID(), Cluster: s.disk().ClusterID}
	s.save(snapcatalog.TimelineKey + "=" + string(timeline.Value()))
	last = s.lost.Write("/a=unsaved")
	s.lost.Flush(s.dataDir)

	s.settings.Policy.Consents = true
	p = s.prepare()
	_, err := p.Run(s.t.Context())
	s.must(err)
	return p, last
}

func TestRevisionsOfTheOldDataAreSaved(t *testing.T) {
	s := newSite(t)
	p, last := s.overLaterData()
	p.SaveReplaced(t.Context(), &etcdunit.Target{})

	query := snapcatalog.Query{At: snapcatalog.Moment{Revision: last}, Timeline: p.old.Timeline.ID}
	if _, err := backup.CatalogOf(backup.Directory(s.snapshots), nil).Choose(t.Context(), "", query); err != nil {
		t.Errorf("Choose(%d) = %v, want a snapshot:\n%s", last, err, &s.log)
	}
}

func TestFailureToSaveTheOldDataNamesItsArchive(t *testing.T) {
	s := newSite(t)
	p, _ := s.overLaterData()
	s.must(os.RemoveAll(s.snapshots))
	s.write(s.snapshots, "no directory")
	p.SaveReplaced(t.Context(), &etcdunit.Target{})

	wantText(t, "log", s.log.String(), "may lack the last revisions from before the restore")
	wantText(t, "log", s.log.String(), "keep "+filepath.Join(s.dataDir, "member.removed-"))
}
