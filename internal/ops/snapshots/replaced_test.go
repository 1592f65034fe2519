package snapshots

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// replaced copies the member's data as a recovery does.
func (m member) replaced() Replaced {
	dataDir := m.TempDir()
	m.etcd.Flush(dataDir)
	dir := filepath.Join(dataDir, "member.before-recovery-20260101T000000Z")
	must(0, os.Rename(filepath.Join(dataDir, "member"), dir))
	return Replaced{Host: m.Host, Unit: m.Unit, Observed: m.Observation(), Dir: dir}
}

func (m member) outsideOfRing(at string) (count int) {
	for _, s := range m.saved(at) {
		if !s.IsFrequent() {
			count++
		}
	}
	return count
}

func TestReplacedDataIsSaved(t *testing.T) {
	for name, c := range map[string]struct{ hasBucket, hasRing, lacksDisk bool }{
		"in a directory":       {hasRing: true},
		"without a ring":       {},
		"in a bucket":          {hasRing: true, hasBucket: true},
		"with only the bucket": {hasRing: true, hasBucket: true, lacksDisk: true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			if c.hasBucket {
				m.withBucket()
			}
			must(backup.EnsureTimeline(t.Context(), m.Host.Store(0), m.Cluster.ID, ""))
			if c.hasRing {
				m.tick()
			}
			if c.lacksDisk {
				m.config.Dir = os.DevNull
			}

			good := m.etcd.Write("/a=good")
			m.etcd.Write("/a=bad")
			r := m.replaced()
			r.Save(t.Context())
			r.Save(t.Context()) // a repeated command finds that nothing is missing

			store := must(backup.OpenStore(m.config.WriteTo(), m.Host.Settings().Bucket))
			q := snapcatalog.Query{At: snapcatalog.Moment{Revision: good}}
			chosen, err := backup.CatalogOf(store, m.Host.Settings().SigningKeys()).Choose(t.Context(), "", q)
			if err != nil || chosen.At.Revision != good || strings.Contains(m.Log.String(), "warning") {
				t.Errorf("Choose(%d) = %+v, %v, want that revision and no warning\n%s", good, chosen.At, err, &m.Log)
			}
			if got := strings.Count(m.Log.String(), "uploaded"); c.hasBucket && got != 1 {
				t.Errorf("%d uploads, want 1", got)
			}
		})
	}
}

func TestReplacedDataThatIsBehindIsNotSaved(t *testing.T) {
	m := newMember(t)
	must(backup.EnsureTimeline(t.Context(), m.Host.Store(0), m.Cluster.ID, ""))
	r := m.replaced()
	m.etcd.Write("/a=later")
	m.tick()
	r.Save(t.Context())
	if got := m.outsideOfRing(m.config.Dir); got != 0 || strings.Contains(m.Log.String(), "warning") {
		t.Errorf("%d snapshots outside of the ring, want none and no warning\n%s", got, &m.Log)
	}
}

func TestOutvotedDataIsNotSavedAfterARecovery(t *testing.T) {
	m := newMember(t)
	m.etcd.Write("/a=wrong")
	r := m.replaced()
	r.WasOutvoted = true
	r.Save(t.Context())
	if got := m.outsideOfRing(m.config.Dir); got != 0 || !strings.Contains(m.Log.String(), "differed") {
		t.Errorf("%d snapshots outside of the ring, want none, and a warning\n%s", got, &m.Log)
	}
}

func TestFailureToSaveReplacedData(t *testing.T) {
	const lacking, onlyHere = "may lack the last revisions", "only this host has the last revisions"
	hang := func(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
		if r.Method != http.MethodGet {
			<-t.Context().Done()
		}
	}

	for name, c := range map[string]struct {
		trouble func(member)
		want    string
	}{
		"the bucket hangs":   {func(m member) { m.withBucket().SetFault(hang) }, onlyHere},
		"the bucket refuses": {func(m member) { m.withBucket().SetFault(fakes3.Status(403, "AccessDenied")) }, onlyHere},
		"the disk fails":     {func(m member) { m.config.Dir = os.DevNull }, lacking},
		"the host has lost its recipient": {func(m member) {
			m.etcd.Write(backup.HistoryKey + `={"encrypted":true}`)
		}, lacking},
	} {
		m := newMember(t)
		m.etcd.Write("/a=1")
		c.trouble(m)
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		m.replaced().Save(ctx)
		cancel()
		if !strings.Contains(m.Log.String(), c.want) {
			t.Errorf("%s: the log lacks %q:\n%s", name, c.want, &m.Log)
		}
	}
}

func TestReplacedDataHasTheTimeOfItsLastWrite(t *testing.T) {
	m := newMember(t)
	m.withBucket()
	must(backup.EnsureTimeline(t.Context(), m.Host.Store(0), m.Cluster.ID, ""))
	m.etcd.Write("/a=1")
	r := m.replaced()
	r.LastWrite = time.Now().Add(-time.Hour).Truncate(time.Second)
	r.Save(t.Context())

	for _, at := range []string{m.config.Dir, m.config.Bucket} {
		if all := m.saved(at); len(all) != 1 || !all[0].Time.Equal(r.LastWrite) {
			t.Errorf("%s has %+v, want one snapshot of %s", at, all, r.LastWrite)
		}
	}
}

func TestDataFromBeforeARestoreIsSavedButNotTheLatest(t *testing.T) {
	m := newMember(t)
	m.withBucket()
	must(backup.EnsureTimeline(t.Context(), m.Host.Store(0), m.Cluster.ID, ""))
	m.etcd.Write("/a=restored")
	m.tick()
	restored := snapcatalog.Data{Timeline: m.observe().Timeline, Revision: m.saved(m.config.Bucket)[0].Revision}
	old := snapcatalog.Data{Timeline: restored.Timeline, Revision: m.etcd.Write("/a=unsaved")}

	r := m.replaced()
	facts := snapcatalog.Restore{ID: backup.NewTimelineID(), Cluster: 0xc9, Snapshot: restored, Now: time.Now()}
	r.Restored = facts.Timeline()
	r.Save(t.Context())
	if got := m.outsideOfRing(m.config.Bucket); got != 0 {
		t.Fatalf("%d snapshots of data that the restore has not replaced, want none", got)
	}

	facts.OldData = old
	r.Restored = facts.Timeline()
	r.Save(t.Context())
	for _, at := range []string{m.config.Dir, m.config.Bucket} {
		store := must(backup.OpenStore(at, m.Host.Settings().Bucket))
		catalog := backup.CatalogOf(store, m.Host.Settings().SigningKeys())
		for revision, want := range map[int64]int64{0: restored.Revision, old.Revision: old.Revision} {
			chosen, err := catalog.Choose(t.Context(), "", snapcatalog.Query{At: snapcatalog.Moment{Revision: revision}})
			if err != nil || chosen.State().Revision != want {
				t.Errorf("in %s, Choose(%d) = %+v, %v, want revision %d", at, revision, chosen.State(), err, want)
			}
		}
	}
}
