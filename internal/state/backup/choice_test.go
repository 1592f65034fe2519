package backup

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/snapshot"
)

var (
	oldKeys  = rollout.Keys{"0000000a": []byte("the old key")}
	newKeys  = rollout.Keys{"0000000b": []byte("the new key")}
	bothKeys = rollout.Keys{"0000000a": oldKeys["0000000a"], "0000000b": newKeys["0000000b"]}
)

const testOrigin joiner.ID = 0x0e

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

// uploadSample uploads the sample as a snapshot of this cluster, day and revision.
func uploadSample(t *testing.T, r Remote, cluster joiner.ID, day int, revision int64) Manifest {
	t.Helper()
	name := snapshot.Name{At: time.Date(2026, 12, day, 0, 0, 0, 0, time.UTC), Cluster: cluster, Revision: revision, Encrypted: true}
	content, file := encryptedSample(t), filepath.Join(t.TempDir(), name.String())
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	s := snapfile.Snapshot{File: file, Time: &name.At, Cluster: &cluster, Revision: revision, Size: int64(len(content)), Encrypted: true}
	return must(r.Upload(t.Context(), s, testOrigin, nil))
}

func checkRemote(t *testing.T, r Remote, name string) (snapfile.Snapshot, []string, error) {
	t.Helper()
	source, warnings, err := r.Find(t.Context(), name)
	if err != nil {
		return snapfile.Snapshot{}, nil, err
	}
	source.Identities, source.TempDir = sampleIdentities(), t.TempDir()
	s, err := source.Check(t.Context())
	return s, warnings, err
}

func putObject(t *testing.T, r Remote, name string, content []byte) {
	t.Helper()
	if err := r.Store.Put(t.Context(), name, content); err != nil {
		t.Fatal(err)
	}
}

func wantExit(t *testing.T, err error, code int, text string) {
	t.Helper()
	if err == nil || exit.Code(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want exit code %d and %q", err, code, text)
	}
}

// TestLatest: the highest verified revision wins, and whatever may be more recent is named.
func TestLatest(t *testing.T) {
	server := fakes3.Start(t)
	token := server.Store(t, "etcd/3-token")
	r := RemoteOfToken(token, newKeys)
	if _, err := r.Latest(t.Context()); !errors.Is(err, ErrNoSnapshot) {
		t.Errorf("an empty bucket: %v", err)
	}
	best := uploadSample(t, RemoteOfToken(token, bothKeys), 1, 2, 20)
	uploadSample(t, r, 1, 1, 9)
	uploadSample(t, r, 1, 3, 19)
	if got := must(r.Latest(t.Context())); got.Manifest != best || got.Warnings != nil {
		t.Errorf("got %+v, want %+v", got, best)
	}
	foreign, rebuilt := uploadSample(t, RemoteOfToken(token, oldKeys), 1, 4, 30), uploadSample(t, r, 2, 5, 3)
	got := must(r.Latest(t.Context()))
	if got.Manifest != best || len(got.Warnings) != 2 || !strings.Contains(got.Warnings[0], foreign.Name) || !strings.Contains(got.Warnings[1], rebuilt.Name) {
		t.Errorf("got %+v", got)
	}
	for _, prefix := range []string{"etcd/3-token", "etcd/3-token/snapshots", "etcd/3-token/snapshots/" + foreign.Name} {
		r, name, err := OpenRemote(server.Location(prefix), bucket.Config{Env: fakes3.Env()}, bothKeys)
		if err != nil {
			t.Fatal(err)
		}
		if s, _, err := checkRemote(t, r, name); err != nil || s.File != r.URL(foreign.Name) || s.Cluster == nil {
			t.Errorf("%s with the former secret: %+v, %v", prefix, s, err)
		}
	}
}

// TestSameFileName: members that save in the same second do not overwrite each other.
func TestSameFileName(t *testing.T) {
	r := RemoteOfToken(fakes3.Start(t).Store(t, "token"), newKeys)
	for _, m := range []Manifest{uploadSample(t, r, 1, 1, 2), uploadSample(t, r, 1, 1, 2)} {
		if _, err := age.DecryptHeader(must(r.Source(m).Header(t.Context())), sampleIdentities()...); err != nil {
			t.Error(err)
		}
	}
}

func TestPlainIsNotUploaded(t *testing.T) {
	r := RemoteOfToken(fakes3.Start(t).Store(t, "token"), newKeys)
	_, s := openSample(t)
	s.Encrypted = false
	if _, err := r.Upload(t.Context(), s, 0, nil); err == nil || len(must(r.Store.List(t.Context(), 1))) > 0 {
		t.Errorf("got %v", err)
	}
}

func TestTamperedObjects(t *testing.T) {
	server := fakes3.Start(t)
	r := RemoteOfToken(server.Store(t, "token"), newKeys)
	m := uploadSample(t, r, 1, 1, 2)
	manifestName := m.Name + manifestSuffix
	object, manifest := must(r.Store.Get(t.Context(), m.Name, m.Size)).Data, m.Sign(newKeys)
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
		_, _, err := checkRemote(t, r, "")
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
		for key, values := range whole.Header() {
			w.Header()[key] = values
		}
		must(io.CopyN(w, whole.Body, 10_000))
	})
	_, _, err := checkRemote(t, r, m.Name)
	wantExit(t, err, joiner.ExitNotNow, "download "+m.Name)

	server.SetFault(nil)
	must(server.Backend.DeleteObject(fakes3.Bucket, "token/snapshots/"+m.Name))
	_, _, err = checkRemote(t, r, m.Name)
	wantExit(t, err, joiner.ExitNeedsHuman, "does not exist")
}

// TestWithoutSecret: only a named snapshot is read, with a warning.
func TestWithoutSecret(t *testing.T) {
	r := RemoteOfToken(fakes3.Start(t).Store(t, "fixed"), nil)
	m := uploadSample(t, r, 1, 1, 2)
	_, _, err := checkRemote(t, r, "")
	wantExit(t, err, joiner.ExitNeedsHuman, r.URL(m.Name))
	if s, warnings, err := checkRemote(t, r, m.Name); err != nil || s.Revision != 2 || len(warnings) != 1 {
		t.Errorf("%+v, %q, %v", s, warnings, err)
	}
	putObject(t, r, m.Name, bytes.Repeat([]byte("garbage"), 1<<20))
	_, _, err = checkRemote(t, r, m.Name)
	wantExit(t, err, joiner.ExitNeedsHuman, "is not a snapshot")
}

// TestManifestSample: the sample is never rewritten.
func TestManifestSample(t *testing.T) {
	want := Manifest{
		Format: 1, Directory: "s3://backups/etcd/3-token/snapshots", Name: "etcd-20261219T220104Z-bed5749cfd4adebc-r4711-1a2b3c4d.db.age", Size: 25300000,
		SHA256: strings.Repeat("5e", 32), HeaderSHA256: strings.Repeat("1a2b3c4d", 8), Cluster: 0xbed5749cfd4adebc, Origin: 0x27d8e1e742aa4522,
		Revision: 4711, Time: time.Date(2026, 12, 19, 22, 1, 4, 0, time.UTC), Etcd: joiner.Version{Major: 3, Minor: 6}, Quorum: true,
	}
	got, err := verifyManifest(newKeys, want.Directory, want.Name, must(os.ReadFile("testdata/manifest-1.json")))
	if err != nil || got != want {
		t.Errorf("got %+v, %v", got, err)
	}
	if n, ok := snapfile.ParseName(got.Name); !ok || n.Cluster != want.Cluster {
		t.Errorf("the name is parsed as %+v", n)
	}
}

func TestNoSnapshotPointsToTheToken(t *testing.T) {
	server := fakes3.Start(t)
	for prefix, want := range map[string]bool{"": true, "etcd": true, "etcd/3-0123456789abcdef0123456789abcdef": false} {
		_, err := RemoteOfToken(server.Store(t, prefix), newKeys).Latest(t.Context())
		if !errors.Is(err, ErrNoSnapshot) || strings.Contains(err.Error(), "the token's whole URL") != want {
			t.Errorf("%q: %v", prefix, err)
		}
	}
}
