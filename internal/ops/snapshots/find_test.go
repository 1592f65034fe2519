package snapshots

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func (m member) finder() Finder {
	return Finder{Config: *m.config, Settings: m.Host.Settings(), Data: &m.Disk, Log: m.Host.Log()}
}

// addBucket gives the host a secret and an empty bucket.
func (m member) addBucket() backup.Store {
	m.Parts.Settings.CAs = secret.CAs{must(secret.New().CA())}
	m.config.Bucket = fakes3.Start(m.T).Location("etcd").String()
	return must(backup.OpenStore(m.config.Bucket, m.Host.Settings().Bucket))
}

func touchSnapshot(dir string, cluster joiner.ID, revision int64) string {
	name := snapdir.Name{At: time.Now(), Cluster: cluster, Revision: revision}
	return must(dir, os.WriteFile(filepath.Join(dir, name.String()), nil, 0o600))
}

func queryFor(m snapcatalog.Moment) snapcatalog.Query {
	return snapcatalog.Query{At: m, Own: snapcatalog.Timeline{Cluster: fakekv.ClusterID}}
}

func TestPlaceToRestore(t *testing.T) {
	m := newMember(t)
	dir := touchSnapshot(m.config.Dir, 1, 10)
	for name, c := range map[string]struct {
		uploaded snapdir.Name
		want     Kind
	}{
		"newer":              {snapdir.Name{Cluster: 1, Revision: 20}, Bucket},
		"older":              {snapdir.Name{Cluster: 1, Revision: 5}, Directory},
		"of another cluster": {snapdir.Name{Cluster: 2, Revision: 20}, Directory},
		"empty":              {snapdir.Name{}, Directory},
	} {
		store := m.addBucket()
		if n := c.uploaded; n.Revision != 0 {
			n.At = time.Now()
			manifest := backup.Manifest{Format: 1, Directory: store.SignedAs(), Name: n.String(), Cluster: n.Cluster, Revision: n.Revision}
			must(0, store.Put(t.Context(), n.String(), nil))
			must(0, store.Put(t.Context(), n.String()+backup.ManifestSuffix, manifest.Sign(m.Host.Settings().SigningKeys())))
		}

		got, _ := m.finder().placeToRestore(t.Context(), ParsePlace(dir, *m.config), snapcatalog.Query{})
		if got.Kind != c.want {
			t.Errorf("the bucket is %s: got %s", name, got.Text)
		}
	}
}

func TestUnreadableFileKeepsARestoreInTheBucket(t *testing.T) {
	m := newMember(t)
	dir := touchSnapshot(m.config.Dir, 1, 10)
	server := fakes3.Start(t)
	m.Parts.Settings.CAs, m.config.Bucket = secret.CAs{must(secret.New().CA())}, server.Location("etcd").String()
	store := must(backup.OpenStore(m.config.Bucket, m.Host.Settings().Bucket))
	for _, revision := range []int64{20, 30} {
		n := snapdir.Name{At: time.Now().Add(time.Duration(revision) * time.Second), Cluster: 1, Revision: revision}
		manifest := backup.Manifest{Format: 1, Directory: store.SignedAs(), Name: n.String(), Cluster: 1}
		manifest.Revision, manifest.Time, manifest.Quorum = revision, n.At, true
		must(0, store.Put(t.Context(), n.String(), nil))
		must(0, store.Put(t.Context(), n.String()+backup.ManifestSuffix, manifest.Sign(m.Host.Settings().SigningKeys())))
	}
	server.SetFault(func(w http.ResponseWriter, r *http.Request, s3 http.Handler) {
		if strings.Contains(r.URL.Path, "-r30.") {
			fakes3.Status(http.StatusForbidden, "AccessDenied")(w, r, s3)
		} else {
			s3.ServeHTTP(w, r)
		}
	})

	_, err := m.finder().FindToRestore(t.Context(), ParsePlace(dir, *m.config), snapcatalog.Query{}, nil)
	if exit.Code(err) != joiner.ExitNotNow {
		t.Errorf("FindToRestore() = %v, want exit status %d instead of the directory's older data", err, joiner.ExitNotNow)
	}
}

func TestMomentFromBeforeTheBucket(t *testing.T) {
	m := newMember(t)
	m.tick()
	m.addBucket()
	s, err := m.finder().Find(t.Context(), OwnPlace(*m.config), queryFor(snapcatalog.Moment{Revision: 2}))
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
	f, at := m.finder(), OwnPlace(*m.config)
	_, err := f.Find(t.Context(), at, queryFor(snapcatalog.Moment{Time: time.Now().Add(-time.Hour)}))
	refusal, _ := errors.AsType[*exit.Error](err)
	for _, text := range []string{refusal.Hint.String(), f.LongerHistories(t.Context(), at)} {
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
		_, err := must(m.finder().Catalog(ParsePlace(at, *m.config))).List(t.Context())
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

// TestRestoreAfterARestoreOnANewHost: the host has lost its data, and its bucket has the timeline of the former hosts
// too.
func TestRestoreAfterARestoreOnANewHost(t *testing.T) {
	former := snapcatalog.Timeline{ID: "000000000000000a", Cluster: 1}
	restore := snapcatalog.Restore{ID: "000000000000000b", Cluster: 2, Snapshot: snapcatalog.Data{Timeline: former, Revision: 10}}
	own := restore.Timeline()
	recovered := own.Recovered("000000000000000c", "plan", 100, time.Now())
	type snapshots []snapcatalog.Data
	at := func(t snapcatalog.Timeline, revision int64) snapcatalog.Data {
		return snapcatalog.Data{Timeline: t, Revision: revision}
	}

	for name, c := range map[string]struct {
		uploaded snapshots
		want     string
	}{
		"the bucket is ahead":             {snapshots{at(former, 10), at(own, 120)}, "-r120.db"},
		"it has the same":                 {snapshots{at(former, 10), at(own, 100)}, "directory"},
		"the former hosts have gone on":   {snapshots{at(former, 500), at(own, 120)}, "it is unclear"},
		"only they have gone on":          {snapshots{at(former, 500), at(own, 100)}, "directory"},
		"a recovery with lower revisions": {snapshots{at(former, 10), at(own, 100), at(recovered, 90)}, "-r90.db"},
	} {
		m := newMember(t)
		store := m.addBucket()
		put := func(store backup.Store, d snapcatalog.Data) {
			n := snapdir.Name{At: time.Now(), Cluster: d.Timeline.Cluster, Revision: d.Revision}.String()
			manifest := backup.Manifest{Format: 1, Directory: store.SignedAs(), Name: n, Quorum: true,
				Cluster: d.Timeline.Cluster, Timeline: d.Timeline, Revision: d.Revision}
			must(0, store.Put(t.Context(), n, nil))
			must(0, store.Put(t.Context(), n+backup.ManifestSuffix, manifest.Sign(m.Host.Settings().SigningKeys())))
		}
		put(backup.Directory(m.config.Dir), at(own, 100))
		for _, d := range c.uploaded {
			put(store, d)
		}

		place := ParsePlace(m.config.Dir, *m.config)
		source, err := m.finder().FindToRestore(t.Context(), place, snapcatalog.Query{}, nil)
		got := strings.Replace(fmt.Sprint(source.Path, err), m.config.Dir, "directory", 1)
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

// TestRestoreAfterARestoreFromTheBucket: the host has lost its data before the restored cluster has saved a daily
// snapshot. Its directory has an older snapshot, and one that the restore has passed over.
func TestRestoreAfterARestoreFromTheBucket(t *testing.T) {
	former := snapcatalog.Timeline{ID: "000000000000000a", Cluster: 1}
	restored := snapcatalog.Restore{
		ID: "000000000000000b", Cluster: 2,
		Snapshot: snapcatalog.Data{Timeline: former, Revision: 20},
		OldData:  snapcatalog.Data{Timeline: former, Revision: 30},
	}.Timeline()

	m := newMember(t)
	dir, uploaded := backup.Directory(m.config.Dir), m.addBucket()
	keys := m.Host.Settings().SigningKeys()
	put := func(store backup.Store, revisions ...int64) {
		for _, revision := range revisions {
			n := snapdir.Name{At: time.Now(), Cluster: 1, Revision: revision}.String()
			manifest := backup.Manifest{Format: 1, Directory: store.SignedAs(), Name: n, Quorum: true,
				Cluster: 1, Timeline: former, Revision: revision}
			must(0, store.Put(t.Context(), n, nil))
			must(0, store.Put(t.Context(), n+backup.ManifestSuffix, manifest.Sign(keys)))
		}
	}
	find := func() (string, error) {
		source, err := m.finder().FindToRestore(t.Context(), ParsePlace(m.config.Dir, *m.config), snapcatalog.Query{}, nil)
		return source.Path, err
	}
	put(dir, 10, 30)
	must(0, backup.RecordFork(t.Context(), dir, keys, restored))

	_, err := find()
	refusal, isRefused := errors.AsType[*exit.Error](err)
	if !isRefused || len(refusal.Details) < 2 || !strings.Contains(refusal.Details[1], "--at=10") {
		t.Errorf("with an empty bucket: got %#v, want a refusal whose first candidate has revision 10", refusal)
	}

	put(uploaded, 10, 20, 30) // it lacks the record of the restore, as if it could not be written
	if path, err := find(); !strings.Contains(path, "-r20.db") {
		t.Errorf("got %q, %v, want the bucket's snapshot of revision 20", path, err)
	}

	s := m.Host.Settings()
	s.Backup = *m.config
	if latest := FindLatest(t.Context(), s, "").Choice; latest == nil || latest.Revision != 20 {
		t.Errorf("FindLatest() = %+v, want revision 20", latest)
	}
}

// TestCandidatesAfterASecondLoss: a restore on a host without data has replaced no timeline, so the directory has two.
func TestCandidatesAfterASecondLoss(t *testing.T) {
	former := snapcatalog.Data{Timeline: snapcatalog.Timeline{ID: "000000000000000a", Cluster: 1}, Revision: 10}
	own := snapcatalog.Restore{ID: "000000000000000b", Cluster: 2, Snapshot: former}.Timeline()
	daily, later := snapcatalog.Data{Timeline: own, Revision: 100}, snapcatalog.Data{Timeline: own, Revision: 120}
	formerLater := snapcatalog.Data{Timeline: former.Timeline, Revision: 500}

	for name, c := range map[string]struct {
		uploaded []snapcatalog.Data
		want     string
	}{
		"the bucket is ahead":         {[]snapcatalog.Data{former, daily, later}, "--at=120 "},
		"it lacks the later timeline": {[]snapcatalog.Data{formerLater}, "--at=100 "},
	} {
		m := newMember(t)
		uploaded := m.addBucket()
		put := func(store backup.Store, all ...snapcatalog.Data) {
			for _, d := range all {
				at := time.Now().Add(time.Duration(d.Revision)*time.Second - time.Hour)
				n := snapdir.Name{At: at, Cluster: d.Timeline.Cluster, Revision: d.Revision}.String()
				manifest := backup.Manifest{Format: 1, Directory: store.SignedAs(), Name: n, Quorum: true, Time: at,
					Cluster: d.Timeline.Cluster, Timeline: d.Timeline, Revision: d.Revision}
				must(0, store.Put(t.Context(), n, nil))
				must(0, store.Put(t.Context(), n+backup.ManifestSuffix, manifest.Sign(m.Host.Settings().SigningKeys())))
			}
		}
		put(backup.Directory(m.config.Dir), former, daily)
		put(uploaded, c.uploaded...)

		_, err := m.finder().FindToRestore(t.Context(), ParsePlace(m.config.Dir, *m.config), snapcatalog.Query{}, nil)
		refusal, isRefused := errors.AsType[*exit.Error](err)
		if !isRefused || !strings.Contains(strings.Join(refusal.Details, "\n"), c.want) {
			t.Errorf("%s: got %#v, want a candidate with %s", name, refusal, c.want)
		}
	}
}
