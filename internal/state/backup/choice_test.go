package backup

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

var (
	oldKeys  = signed.Keys{"0000000a": []byte("the old key")}
	newKeys  = signed.Keys{"0000000b": []byte("the new key")}
	bothKeys = signed.Keys{"0000000a": oldKeys["0000000a"], "0000000b": newKeys["0000000b"]}
)

func sampleIdentities() []age.Identity { return must(snapfile.ReadIdentities([]string{sampleKey})) }

// encryptedSample returns the sample, encrypted anew.
func encryptedSample(t *testing.T) []byte {
	t.Helper()
	plain, _ := openSample(t)
	var b bytes.Buffer
	w := must(age.Encrypt(&b, sampleIdentities()[0].(*age.X25519Identity).Recipient()))
	must(w.Write(plain))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func wantExit(t *testing.T, err error, code int, text string) {
	t.Helper()
	if err == nil || exit.Code(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want exit code %d and %q", err, code, text)
	}
}

// uploadSample uploads the sample as a snapshot of this day and revision.
func uploadSample(t *testing.T, b Bucket, keys signed.Keys, timeline snapcatalog.TimelineID, day int, revision int64) Manifest {
	t.Helper()
	name := snapdir.Name{At: time.Date(2026, 12, day, 0, 0, 0, 0, time.UTC), Cluster: 1, Revision: revision, Encrypted: true}
	content, file := encryptedSample(t), filepath.Join(t.TempDir(), name.String())
	must(0, os.WriteFile(file, content, 0o600))
	m := Manifest{Format: ManifestFormat, Name: name.String(), Size: int64(len(content)), Cluster: 1, Revision: revision, Time: name.At, Quorum: true}
	m.Timeline = snapcatalog.Timeline{ID: timeline, Cluster: 1}
	saved := Saved{snapfile.Snapshot{File: file, Size: m.Size, Encrypted: true}, m}
	return must(Destination{Store: b, Keys: keys}.Upload(t.Context(), saved, nil))
}

func catalogOf(s Store, keys signed.Keys) Catalog { return Catalog{Stores: []Store{s}, Keys: keys} }

func checkRemote(t *testing.T, c Catalog, name string) (snapfile.Snapshot, []string, error) {
	t.Helper()
	choice, err := c.Choose(t.Context(), name, snapcatalog.Query{})
	if err != nil {
		return snapfile.Snapshot{}, nil, err
	}
	source := choice.Source()
	source.Identities, source.TempDir = sampleIdentities(), t.TempDir()
	s, err := source.Check(t.Context())
	return s, choice.Warnings, err
}

func putObject(t *testing.T, s Store, name string, content []byte) {
	must(0, s.Put(t.Context(), name, content))
}

// TestLatest: a snapshot that another secret has signed is ignored, unless it claims to continue the timeline.
func TestLatest(t *testing.T) {
	server, timeline := fakes3.Start(t), NewTimelineID()
	b := BucketOfToken(server.Store(t, "etcd/3-token"))
	best := uploadSample(t, b, bothKeys, timeline, 2, 20)
	uploadSample(t, b, newKeys, timeline, 1, 9)
	foreign := uploadSample(t, b, nil, NewTimelineID(), 3, 25)
	s, warnings, err := checkRemote(t, catalogOf(b, newKeys), "")
	if err != nil || s.File != b.Location(best.Name) || len(warnings) != 1 || !strings.Contains(warnings[0], foreign.Name) {
		t.Errorf("got %s, %q, %v", s.File, warnings, err)
	}

	newer := uploadSample(t, b, oldKeys, timeline, 4, 30)
	_, _, err = checkRemote(t, catalogOf(b, newKeys), "")
	wantExit(t, err, joiner.ExitNeedsHuman, "--former-secret-file")
	for _, prefix := range []string{"etcd/3-token", "etcd/3-token/snapshots", "etcd/3-token/snapshots/" + newer.Name} {
		b, name, err := OpenBucket(server.Location(prefix), bucket.Config{Env: fakes3.Env()})
		if s, _, err := checkRemote(t, catalogOf(must(b, err), bothKeys), name); err != nil || s.File != b.Location(newer.Name) || s.Cluster == nil {
			t.Errorf("%s with the former secret: %+v, %v", prefix, s, err)
		}
	}
}

// TestReplica: the copy of a token's snapshot is as good as the original. Any other copy must be named.
func TestReplica(t *testing.T) {
	server := fakes3.Start(t)
	for prefix, want := range map[string]error{"3-0123456789abcdef0123456789abcdef": nil, "etcd": ErrUnclear} {
		b := BucketOfToken(server.Store(t, prefix))
		m := uploadSample(t, b, newKeys, "", 1, 2)
		m.Directory = strings.Replace(m.Directory, fakes3.Bucket, "original", 1)
		putObject(t, b, m.Name+ManifestSuffix, m.Sign(newKeys))
		if _, _, err := checkRemote(t, catalogOf(b, newKeys), ""); !errors.Is(err, want) {
			t.Errorf("%s: %v", prefix, err)
		}
		if _, warnings, err := checkRemote(t, catalogOf(b, newKeys), m.Name); err != nil || (warnings == nil) != (want == nil) {
			t.Errorf("%s, by name: %q, %v", prefix, warnings, err)
		}
	}
}

// TestTimelineSamples: the samples are never rewritten. A fork in a bucket needs its signature.
func TestTimelineSamples(t *testing.T) {
	base := snapcatalog.Position{Timeline: "c41d7e02a98b6f35", Cluster: 0x27d8e1e742aa4522, Revision: 4000}
	end := base
	end.Revision, end.Time, end.Replaced = 4200, time.Date(2026, 12, 18, 9, 30, 0, 0, time.UTC), true
	want := snapcatalog.Timeline{ID: "5f0c2a9e71b3d846", Parent: base.Timeline, Cluster: 0xbed5749cfd4adebc, Recovery: "10128f7e", Base: base, Earlier: []snapcatalog.Position{end}}

	b := BucketOfToken(fakes3.Start(t).Store(t, "token"))
	putObject(t, b, ".fork-5f0c2a9e71b3d846", must(os.ReadFile("testdata/fork-1.json")))
	m := must(signed.VerifyJSON[Manifest](newKeys, records.Manifest.Kind, must(os.ReadFile("testdata/manifest-timeline.json"))))
	got := append(must(catalogOf(b, newKeys).List(t.Context())).Forks, m.Timeline, snapcatalog.ParseTimeline(must(os.ReadFile("testdata/timeline-1.json"))))
	if !reflect.DeepEqual(got, []snapcatalog.Timeline{want, want, want}) || !m.Corrupt || len(m.Members) != 1 {
		t.Errorf("got %+v and %+v", got, m)
	}

	if forged := must(catalogOf(b, oldKeys).List(t.Context())).Forks; len(forged) > 0 {
		t.Errorf("accepted %+v", forged)
	}
}

// TestSameFileName: members that save in the same second do not overwrite each other.
func TestSameFileName(t *testing.T) {
	r := BucketOfToken(fakes3.Start(t).Store(t, "token"))
	for _, m := range []Manifest{uploadSample(t, r, newKeys, "", 1, 2), uploadSample(t, r, newKeys, "", 1, 2)} {
		if _, err := age.DecryptHeader(must(Stored{Manifest: m, Store: r}.Source().Header(t.Context())), sampleIdentities()...); err != nil {
			t.Error(err)
		}
	}
}

func TestPlainIsNotUploaded(t *testing.T) {
	r := BucketOfToken(fakes3.Start(t).Store(t, "token"))
	_, s := openSample(t)
	s.Encrypted = false
	_, err := Destination{Store: r, Keys: newKeys}.Upload(t.Context(), Saved{Snapshot: s}, nil)
	if err == nil || len(must(r.Objects.List(t.Context(), 1))) > 0 {
		t.Errorf("got %v", err)
	}
}

func TestTamperedObjects(t *testing.T) {
	server := fakes3.Start(t)
	r := BucketOfToken(server.Store(t, "token"))
	m := uploadSample(t, r, newKeys, "", 1, 2)
	manifestName := m.Name + ManifestSuffix
	object, manifest := must(r.Objects.Get(t.Context(), m.Name, m.Size)).Data, m.Sign(newKeys)
	flipped := slices.Clone(object)
	flipped[len(flipped)/2] ^= 1
	changed := func(change func(*Manifest)) []byte {
		m := m
		change(&m)
		return m.Sign(newKeys)
	}

	for _, c := range []struct {
		name    string
		content []byte
		want    string
	}{
		{m.Name, encryptedSample(t), "damaged or replaced"},
		{m.Name, flipped, "damaged or replaced"},
		{m.Name, make([]byte, m.Size), "damaged or replaced"},
		{m.Name, object[:1000], "has 1000 bytes, but its signed manifest says"},
		{m.Name, make([]byte, 8<<20), "has 8388608 bytes, but its signed manifest says"},
		{manifestName, []byte("garbage"), "not written by elastic-etcd"},
		{manifestName, make([]byte, 1<<20), "not written by elastic-etcd"},
		{manifestName, m.Sign(nil), "not signed with the secret 0000000b"},
		{manifestName, m.Sign(oldKeys), "but only with 0000000a"},
		{manifestName, bytes.Replace(manifest, []byte("true"), []byte("false"), 1), "signature for the secret 0000000b is wrong"},
		{manifestName, changed(func(m *Manifest) { m.Name = "other" }), "for another snapshot"},
		{manifestName, changed(func(m *Manifest) { m.Directory += "2" }), "for another bucket or directory"},
		{manifestName, changed(func(m *Manifest) { m.Format++ }), "later release"},
	} {
		putObject(t, r, m.Name, object)
		putObject(t, r, manifestName, manifest)
		putObject(t, r, c.name, c.content)
		_, _, err := checkRemote(t, catalogOf(r, newKeys), "")
		wantExit(t, err, joiner.ExitNeedsHuman, c.want)
	}

	putObject(t, r, manifestName, manifest)
	server.SetFault(func(w http.ResponseWriter, req *http.Request, s3 http.Handler) {
		if !strings.HasSuffix(req.URL.Path, ".age") {
			s3.ServeHTTP(w, req)
			return
		}
		whole := httptest.NewRecorder()
		s3.ServeHTTP(whole, req)
		maps.Copy(w.Header(), whole.Header())
		must(io.CopyN(w, whole.Body, 10_000))
	})

	_, _, err := checkRemote(t, catalogOf(r, newKeys), m.Name)
	wantExit(t, err, joiner.ExitNotNow, "download "+m.Name)

	server.SetFault(nil)
	must(server.Backend.DeleteObject(fakes3.Bucket, "token/snapshots/"+m.Name))
	_, _, err = checkRemote(t, catalogOf(r, newKeys), m.Name)
	wantExit(t, err, joiner.ExitNeedsHuman, "does not exist")
}

// TestWithoutSecret: only a named snapshot is read, with a warning.
func TestWithoutSecret(t *testing.T) {
	r := BucketOfToken(fakes3.Start(t).Store(t, "fixed"))
	m := uploadSample(t, r, newKeys, "", 1, 2)
	_, _, err := checkRemote(t, catalogOf(r, nil), "")
	wantExit(t, err, joiner.ExitNeedsHuman, r.Location(m.Name))
	if s, warnings, err := checkRemote(t, catalogOf(r, nil), m.Name); err != nil || s.Revision != 2 || len(warnings) != 1 {
		t.Errorf("%+v, %q, %v", s, warnings, err)
	}
	putObject(t, r, m.Name, bytes.Repeat([]byte("garbage"), 1<<20))
	_, _, err = checkRemote(t, catalogOf(r, nil), m.Name)
	wantExit(t, err, joiner.ExitNeedsHuman, "is not a snapshot")
}

// TestManifestSample: the sample is never rewritten.
func TestManifestSample(t *testing.T) {
	want := Manifest{
		Format: 1, Directory: "s3://backups/etcd/3-token/snapshots", Name: "etcd-20261219T220104Z-bed5749cfd4adebc-r4711-1a2b3c4d.db.age", Size: 25300000,
		SHA256: strings.Repeat("5e", 32), HeaderSHA256: strings.Repeat("1a2b3c4d", 8), Cluster: 0xbed5749cfd4adebc, Origin: 0x27d8e1e742aa4522,
		Revision: 4711, Time: time.Date(2026, 12, 19, 22, 1, 4, 0, time.UTC), Etcd: joiner.Version{Major: 3, Minor: 6}, Quorum: true,
	}
	got, err := verifyManifest(newKeys, want.Name, must(os.ReadFile("testdata/manifest-1.json")))
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	if n, ok := snapfile.ParseName(got.Name); !ok || n.Cluster != want.Cluster {
		t.Errorf("the name is parsed as %+v", n)
	}
}

func TestNoSnapshotPointsToTheToken(t *testing.T) {
	server := fakes3.Start(t)
	for prefix, want := range map[string]bool{"": true, "etcd": true, "etcd/3-0123456789abcdef0123456789abcdef": false} {
		_, err := catalogOf(BucketOfToken(server.Store(t, prefix)), newKeys).Choose(t.Context(), "", snapcatalog.Query{})
		if !errors.Is(err, ErrNoSnapshot) || strings.Contains(err.Error(), "the token's whole URL") != want {
			t.Errorf("%q: %v", prefix, err)
		}
	}
}

func TestDamagedDailySnapshotIsNotSkipped(t *testing.T) {
	dir, log := t.TempDir(), logrus.New()
	log.SetOutput(io.Discard)
	plain, _ := openSample(t)
	plain[len(plain)/2]++
	putObject(t, Directory(dir), "damaged.db", plain)
	_, damage := snapfile.Source{Path: dir + "/damaged.db"}.Check(t.Context())
	for _, checkpoints := range []snapcatalog.Checkpoints{nil, {{Revision: 1}}} {
		s := Stored{Store: Directory("/backups"), Checkpoints: checkpoints}
		if _, err := (Catalog{}).SkipDamaged(s, damage, log); (err == nil) != s.IsFrequent() {
			t.Errorf("frequent: %t, got %v", s.IsFrequent(), err)
		}
	}
}

// The samples are never rewritten.
func TestKeyCopyAndWindowOfFormat1(t *testing.T) {
	copied := must(atomicfile.ReadJSON[copiedKeys]("testdata/keys-1.json"))
	if copied.Values.timeline(0xc1).ID != "0123456789abcdef" || copied.DataCreated.IsZero() {
		t.Errorf("got %+v", copied)
	}
	r := must(atomicfile.ReadJSON[snapcatalog.BackupReport]("testdata/report-window.json"))
	if w := r.Frequent.Window; !w.Shrunk || !w.LastGap.After(w.LastLoss) || !w.LastLoss.After(w.From) || r.PlainDir != r.Place {
		t.Errorf("got %+v", r)
	}
}
