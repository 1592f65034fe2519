package snapshots

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

// finder has a second directory in place of the bucket.
func (m member) finder(uploaded string) Finder {
	open := func(at string) (backup.Catalog, string, error) {
		if bucket.IsURL(at) {
			at = uploaded
		}
		return backup.Catalog{Stores: []backup.Store{backup.Directory(at)}}, "", nil
	}
	others := func() []OtherHost {
		return ReadOtherHosts(context.Background(), settings.Settings{Policy: joiner.Policy{DataDir: m.Host.Settings.Policy.DataDir}}, m.Disk)
	}
	return Finder{Config: *m.config, Open: open, OtherHosts: others, Log: m.Host.Reporter.Log}
}

func touchSnapshot(dir string, cluster joiner.ID, revision int64) string {
	name := snapshot.Name{At: time.Now(), Cluster: cluster, Revision: revision}
	return must(dir, os.WriteFile(filepath.Join(dir, name.String()), nil, 0o600))
}

func ownCluster(q *snapcatalog.Query) { q.Own.Cluster = fakekv.ClusterID }

func TestPlaceToRestore(t *testing.T) {
	m := newMember(t)
	dir := touchSnapshot(m.config.Dir, 1, 10)
	m.config.Bucket = "s3://backups/etcd"
	for name, c := range map[string]struct{ uploaded, want string }{
		"newer":              {touchSnapshot(t.TempDir(), 1, 20), m.config.Bucket},
		"older":              {touchSnapshot(t.TempDir(), 1, 5), dir},
		"of another cluster": {touchSnapshot(t.TempDir(), 2, 20), dir},
		"empty":              {t.TempDir(), dir},
	} {
		if got := m.finder(c.uploaded).PlaceToRestore(t.Context(), dir, func() snapcatalog.Query { return snapcatalog.Query{} }); got != c.want {
			t.Errorf("the bucket is %s: got %s", name, got)
		}
	}
}

func TestMomentFromBeforeTheBucket(t *testing.T) {
	m := newMember(t)
	m.tick()
	m.config.Bucket = "s3://backups/etcd"
	s, err := m.finder(t.TempDir()).Source(t.Context(), m.config.Bucket, snapcatalog.Query{At: snapcatalog.Moment{Revision: 2}}, ownCluster)
	if err != nil || !strings.HasPrefix(s.Path, m.config.Dir) {
		t.Errorf("got %s, %v", s.Path, err)
	}
}

func TestOtherHostHasTheMoment(t *testing.T) {
	m := newMember(t)
	for id, age := range map[joiner.ID]time.Duration{2: 48 * time.Hour, 3: time.Minute} {
		var info hostinfo.Info
		info.Backup.Frequent.Window.From = time.Now().Add(-age)
		m.etcd.Write(hostinfo.Key(id) + "=" + string(info.Value()))
	}

	m.tick()
	f := m.finder("")
	_, err := f.Source(t.Context(), m.config.Dir, snapcatalog.Query{At: snapcatalog.Moment{Time: time.Now().Add(-time.Hour)}}, ownCluster)
	refusal, _ := errors.AsType[*exit.Error](err)
	for _, text := range []string{refusal.Hint.String(), LongerHistories(f.OtherHosts())} {
		if !strings.Contains(text, m.Member(2).Name) || strings.Contains(text, m.Member(3).Name) {
			t.Errorf("got %q", text)
		}
	}
}

func TestUnreadableBucketNamesTheDirectory(t *testing.T) {
	m, s3 := newMember(t), fakes3.Start(t)
	s3.SetFault(fakes3.Status(404, "NoSuchBucket"))
	m.config.Bucket = s3.Location("etcd").String()
	namesDirectory := func(at string) bool {
		store := must(backup.OpenStore(at, m.Host.Settings.Bucket))
		_, err := backup.Catalog{Stores: []backup.Store{store}, Alternative: DirectoryInstead(t.Context(), *m.config, at)}.List(t.Context())
		return strings.Contains(err.Error(), m.config.Dir)
	}

	if namesDirectory(m.config.ReadFrom()) {
		t.Error("an empty directory is named")
	}

	touchSnapshot(m.config.Dir, 1, 10)
	if own, other := namesDirectory(m.config.ReadFrom()), namesDirectory(s3.Location("other").String()); !own || other {
		t.Errorf("named for the host's bucket: %t, for another: %t", own, other)
	}
}
