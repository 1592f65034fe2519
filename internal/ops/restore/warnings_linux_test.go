package restore

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
)

func TestHostWithoutDataLearnsOfAuthFromTheLatestBackup(t *testing.T) {
	for _, hadAuth := range []bool{false, true} {
		s := newSite(t)
		s.settings.DeclinesAuth = true
		s.settings.SecretMode = settings.SecretIssues
		timeline := snapcatalog.Timeline{ID: backup.NewTimelineID(), Cluster: fakekv.ClusterID}
		s.save(snapcatalog.TimelineKey + "=" + string(timeline.Value()))

		// The latest snapshot has the same revision, because enabling auth raises none.
		dir := backup.Directory(s.snapshots)
		catalog := backup.CatalogOf(dir, nil)
		name := filepath.Base(s.lost.Save(s.snapshots, time.Now()))
		latest, err := catalog.Describe(t.Context(), dir, backup.File{Name: name})
		s.must(err)
		latest.Format, latest.HasAuth = backup.ManifestFormat, hadAuth
		s.write(dir.Location("."+latest.Name+backup.ManifestSuffix), string(latest.Sign(nil)))

		h := s.host()
		source, err := catalog.Source(t.Context(), filepath.Base(s.source.Path), snapcatalog.Query{}, h.Log())
		s.must(err)
		s.source = source.WithOptionsOf(s.source)
		p, err := s.open().WithNewer(t.Context(), s.source, false, h.Log()).Prepare(h)
		s.must(err)
		p.Host.Close()

		if got := p.users != nil && p.users.On && strings.Contains(s.log.String(), "stays on"); got != hadAuth {
			t.Errorf("turns auth on = %t, want %t:\n%s", got, hadAuth, &s.log)
		}
	}
}
