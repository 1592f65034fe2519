package backup

import (
	"context"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// refuse answers a GET of each object whose name contains one of the texts with an error.
func refuse(server *fakes3.Server, fault fakes3.Fault, texts ...string) {
	server.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		for _, text := range texts {
			if r.Method == http.MethodGet && strings.Contains(r.URL.Path, text) {
				fault(w, r, next)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

func TestUnreadableDailySnapshotsBlockOnlyWhatTheyMayHave(t *testing.T) {
	server, timeline := fakes3.Start(t), NewTimelineID()
	b := BucketOfToken(server.Store(t, "etcd"))
	var latest Manifest
	for day := 1; day <= 21; day++ {
		latest = uploadSample(t, b, newKeys, timeline, day, int64(day))
	}
	must(0, RecordFork(t.Context(), b, newKeys, latest.Timeline))

	old := []string{"etcd-2026120", "etcd-2026121", forkPrefix}
	for _, code := range []string{"InvalidObjectState", "AccessDenied"} {
		fault := fakes3.Status(http.StatusForbidden, code)
		refuse(server, fault, old...)
		choice, err := catalogOf(b, newKeys).Choose(t.Context(), "", snapcatalog.Query{})
		if err != nil || choice.Name != latest.Name || !strings.Contains(strings.Join(choice.Warnings, ""), "19 other files") {
			t.Errorf("%s: Choose() = %s, %q, %v, want %s and a warning", code, choice.Name, choice.Warnings, err, latest.Name)
		}

		l := must(catalogOf(b, newKeys).ListReadable(t.Context()))
		if prunable := l.Prunable(snapcatalog.Thinning{}, time.Now()); len(prunable) != 1 || l.CheckForks() != nil {
			t.Errorf("%s: %d snapshots are prunable (%v), want only the older readable one", code, len(prunable), l.CheckForks())
		}

		refuse(server, fault, latest.Name)
		_, err = catalogOf(b, newKeys).Choose(t.Context(), "", snapcatalog.Query{})
		wantExit(t, err, joiner.ExitNotNow, "--timeline="+string(timeline)+" --at=20 ")
		_, err = catalogOf(b, newKeys).Choose(t.Context(), "", snapcatalog.Query{At: snapcatalog.Moment{Revision: 21}})
		wantExit(t, err, joiner.ExitNotNow, "a file that cannot be read may cover it")

		refuse(server, fault, "etcd-")
		if _, err := catalogOf(b, newKeys).ListReadable(t.Context()); exit.Code(err) != joiner.ExitNotNow {
			t.Errorf("%s: without any manifest, ListReadable() = %v, want exit status 75", code, err)
		}
	}
}

func TestUnreadableRecordOfTheLastRestoreStopsTheChoice(t *testing.T) {
	server := fakes3.Start(t)
	b := BucketOfToken(server.Store(t, "etcd"))
	uploadSample(t, b, newKeys, NewTimelineID(), 1, 2)
	must(0, RecordFork(t.Context(), b, newKeys, snapcatalog.Timeline{ID: NewTimelineID()}))
	refuse(server, fakes3.Status(http.StatusForbidden, "AccessDenied"), forkPrefix)

	_, err := catalogOf(b, newKeys).Choose(t.Context(), "", snapcatalog.Query{})
	wantExit(t, err, joiner.ExitNotNow, "AccessDenied")
	wantExit(t, must(catalogOf(b, newKeys).ListReadable(t.Context())).CheckForks(), joiner.ExitNotNow, "AccessDenied")
}

// failingDisk cannot read one file.
type failingDisk struct {
	Directory
	name string
}

func (d failingDisk) Open(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	if name == d.name {
		return nil, 0, syscall.EIO
	}
	return d.Directory.Open(ctx, name)
}

func TestRetentionKeepsASnapshotWhoseManifestIsUnreadable(t *testing.T) {
	dir := Directory(t.TempDir())
	var all []Stored
	for day := 1; day <= 3; day++ {
		m := Manifest{Format: ManifestFormat, Cluster: 1, Revision: int64(day), Quorum: true, Kind: snapcatalog.Daily}
		m.Time, m.Timeline = time.Date(2026, 12, day, 0, 0, 0, 0, time.UTC), snapcatalog.Timeline{ID: "0123456789abcdef", Cluster: 1}
		m.Name = snapdir.Name{At: m.Time, Cluster: 1, Revision: m.Revision}.String()
		putObject(t, dir, m.Name, []byte("data"))
		putObject(t, dir, hiddenManifest(m.Name), m.Sign(nil))
		all = append(all, Stored{Manifest: m, Store: dir})
	}

	l := must(catalogOf(failingDisk{dir, hiddenManifest(all[0].Name)}, nil).ListReadable(t.Context()))
	retention := snapcatalog.Retention{Saved: all[2].Entry(), Keep: 1, IsRegular: true, MemberSince: all[0].Time}
	if deleted := must(prune(t.Context(), dir, l, retention)); len(deleted) != 1 || deleted[0] != all[1].Name {
		t.Errorf("prune() = %q, want only %s", deleted, all[1].Name)
	}
}
