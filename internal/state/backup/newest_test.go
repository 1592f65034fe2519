package backup

import (
	"net/http"
	"os"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

func TestNewestInBucket(t *testing.T) {
	server, ctx := fakes3.Start(t), t.Context()
	b, own := BucketOfToken(server.Store(t, "etcd")), snapcatalog.Timeline{ID: "000000000000000a", Cluster: 1}
	now := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	good := uploadSample(t, b, oldKeys, own.ID, 10, 1)
	uploadSample(t, b, oldKeys, "000000000000000b", 20, 2)
	uploadSample(t, b, nil, own.ID, 20, 3)     // forged
	uploadSample(t, b, oldKeys, own.ID, 25, 4) // by a wrong clock
	must(0, b.Delete(ctx, uploadSample(t, b, oldKeys, own.ID, 20, 5).Name))
	must(0, b.Delete(ctx, uploadSample(t, b, oldKeys, own.ID, 20, 6).Name+ManifestSuffix))
	must(0, b.Put(ctx, uploadSample(t, b, oldKeys, own.ID, 20, 7).Name, []byte("cut off")))
	if got := must(Newest(ctx, b, bothKeys, own, now)); got.Name != good.Name || !got.LacksSignature {
		t.Errorf("want %s, without the new signature, got %+v", good.Name, got)
	}

	good = uploadSample(t, b, bothKeys, own.ID, 20, 8)
	var requests atomic.Int32
	server.SetFault(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		requests.Add(1)
		if q := r.URL.Query(); q.Has("prefix") && !strings.Contains(q.Get("start-after"), "etcd-20261218") {
			t.Errorf("old objects are listed: %s", r.URL)
		}
		next.ServeHTTP(w, r)
	})

	if got := must(Newest(ctx, b, bothKeys, own, now)); got.Name != good.Name || got.LacksSignature || requests.Load() != 2 {
		t.Errorf("after %d requests: %+v", requests.Load(), got)
	}
}

func TestNewestOfAnOlderReleaseAfterARecovery(t *testing.T) {
	dir, now := Directory(t.TempDir()), time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	must(0, dir.Put(t.Context(), "etcd-20261220T100000Z-1-r5.db.gz", nil))
	for ago, counts := range map[time.Duration]bool{time.Hour: false, 3 * time.Hour: true} {
		timeline := snapcatalog.Timeline{Cluster: 1}.Recovered("000000000000000a", "plan", 4, now.Add(-ago))
		if got := must(Newest(t.Context(), dir, nil, timeline, now)); (got.Name != "") != counts {
			t.Errorf("recovered %s ago: found %q", ago, got.Name)
		}
	}
}

// The samples are never rewritten: every later release must read them.
func TestHistoryAndReportOfFormat1(t *testing.T) {
	const timeline = "5f0c2a9e71b3d846"
	at := time.Date(2026, 12, 29, 3, 14, 15, 0, time.UTC)
	history := snapcatalog.BackupHistory{Upload: snapcatalog.ToProgram, Encrypted: true, ProgramRan: at, Timeline: timeline}
	if got := parseHistory(must(os.ReadFile("testdata/history-1.json"))); got != history {
		t.Errorf("the history is %+v", got)
	}
	report := snapcatalog.BackupReport{Kind: "bucket", Place: "backups", PlaceID: "0a1b2c3d4e5f6071", Newest: at, Timeline: timeline, Scheduled: true, Encrypts: true}
	if got, _ := hostinfo.Parse(must(os.ReadFile("testdata/report-1.json"))); !reflect.DeepEqual(got.Backup, report) {
		t.Errorf("the report is %+v", got.Backup)
	}
}
