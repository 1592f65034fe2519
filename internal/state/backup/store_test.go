package backup

import (
	"errors"
	"io/fs"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// TestStoreContract: directories and buckets behave alike.
func TestStoreContract(t *testing.T) {
	for _, s := range []Store{Directory(t.TempDir()), BucketOfToken(fakes3.Start(t).Store(t, "token"))} {
		ctx := t.Context()
		if _, _, err := s.Open(ctx, "a"); !errors.Is(err, fs.ErrNotExist) || len(must(s.List(ctx))) > 0 {
			t.Errorf("%T, empty: %v", s, err)
		}
		for _, name := range []string{"a", ".hidden", "gone", "below/b"} {
			must(0, s.Put(ctx, name, []byte("first")))
		}
		must(0, errors.Join(s.Put(ctx, "a", []byte("new")), s.Delete(ctx, "gone"), s.Delete(ctx, "gone")))
		isSame := func(a, b File) bool { return a.Name == b.Name && a.Size == b.Size }
		if got := must(s.List(ctx)); !slices.EqualFunc(got, []File{{Name: ".hidden", Size: 5}, {Name: "a", Size: 3}}, isSame) {
			t.Errorf("%T lists %v", s, got)
		}
		if got := must(readRecord(ctx, s, "a")); string(got) != "new" {
			t.Errorf("%T reads %q", s, got)
		}
	}
}

func TestPruneDeletesOnlyItsOwnFiles(t *testing.T) {
	dir, ctx := Directory(t.TempDir()), t.Context()
	timeline := snapcatalog.Timeline{ID: NewTimelineID(), Cluster: 1}
	want := []string{".notes.json"}
	must(0, dir.Put(ctx, want[0], []byte("{}")))
	for revision, suffix := range []string{"", ".gz", ".moved-away"} {
		name := snapdir.Name{At: time.Now(), Cluster: 1, Revision: int64(revision)}.String()
		m := Manifest{Format: ManifestFormat, Name: name, Cluster: 1, Revision: int64(revision), Timeline: timeline}
		must(0, errors.Join(dir.Put(ctx, name+suffix, []byte("data")), dir.Put(ctx, hiddenManifest(name), m.Sign(nil))))
		want = append(want, map[string][]string{".gz": {name + suffix, hiddenManifest(name)}, ".moved-away": {name + suffix}}[suffix]...)
	}

	must(prune(ctx, dir, must(catalogOf(dir, nil).List(ctx)), snapcatalog.Retention{Saved: snapcatalog.Entry{Timeline: timeline, Revision: 9}, Keep: 1}))
	slices.Sort(want)
	if got := must(dir.List(ctx)); !slices.EqualFunc(got, want, func(f File, name string) bool { return f.Name == name }) {
		t.Errorf("left %v, want %v", got, want)
	}
}
