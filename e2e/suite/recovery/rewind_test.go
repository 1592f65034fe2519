package recovery

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// saveFrequent returns the new file.
func (d sharedDisk) saveFrequent(h *cluster.Host, more ...string) (file string) {
	d.Helper()
	revision := h.Revision()
	args := d.SnapshotArgs(h, d.dir, append([]string{"--frequent"}, more...)...)
	waitForTick(d.T, d.Lab, tickSaved, func() cluster.Result { return d.Lab.Elastic(args...) })
	var latest snapfile.Snapshot
	d.failOn(json.Unmarshal([]byte(d.run(0, "snapshot", "check", "-o=json", d.dir).Stdout), &latest))
	if latest.Revision < revision {
		d.Fatalf("the latest snapshot %s has revision %d, want at least %d", latest.File, latest.Revision, revision)
	}
	return latest.File
}

func (d sharedDisk) restoreOn(h *cluster.Host, args ...string) cluster.Result {
	d.Helper()
	util, err := etcds.EtcdutlFor(h.Version)
	d.failOn(err)
	return d.Command("restore", h, append([]string{"--etcdutl=" + util}, args...)...).Wait()
}

func (d sharedDisk) failOn(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d sharedDisk) contentOf(file string) []byte {
	d.Helper()
	content, err := os.ReadFile(file)
	d.failOn(err)
	return content
}

// TestRestoreAt goes back to before the timeline's key, and before a node joined Patroni.
func TestRestoreAt(t *testing.T) {
	host := newDrillHost(t, etcds.Usual())
	d, h := sharedDisk{host.Scenario, t.TempDir()}, host.member
	const node = `{"conn_url":"postgres://db","role":"replica","state":"running","api_url":"http://db:8008","version":"4.0.7"}`
	h.Put("/service/pg/members/early", node)
	moment, keys := h.Revision(), host.countKeys()
	at := fmt.Sprint("--at=", moment)
	h.Put("/service/pg/members/late", node)
	for range 10 {
		h.Put("/app/city", "wrong")
	}

	daily := d.save(h)
	before := d.contentOf(daily)
	d.WantTexts(d.run(0, "snapshot", "check", "--restore", "--etcdutl="+host.etcdutl, "--etcd-binary="+host.etcd, at, daily),
		0, "rewound from", fmt.Sprintf("served %d keys", keys))
	if !bytes.Equal(before, d.contentOf(daily)) {
		t.Fatal("the snapshot was changed")
	}

	h.Put("/app/city", "worse")
	frequent, last := d.saveFrequent(h), h.Revision()
	h.Stop()

	d.WantTexts(d.restoreOn(h, "--yes", "--at=9999", frequent), 78, fmt.Sprint("the nearest earlier moment is --at=", last))
	d.WantTexts(d.restoreOn(h, at, frequent), 78, "restore --yes --timeline=", " "+at+" --etcdutl=", " "+frequent)
	d.WantExit(d.restoreOn(h, "--yes", "--bump-revision=1", at, frequent), 0, "restore-done")
	h.Resume()
	d.Lab.WaitHealthy(1, h)
	if city := h.Get("/app/city"); city != "Heidelberg" || h.Revision() <= last {
		t.Errorf("got %q at revision %d, and clients have seen %d", city, h.Revision(), last)
	}

	if got := snapcatalog.ParseTimeline([]byte(h.Get(snapcatalog.TimelineKey))); string(got.Parent) != d.timelineOf(daily) || got.Base.Revision != moment {
		t.Errorf("got the timeline %+v", got)
	}

	if hold := h.Get("/service/pg/status"); !strings.Contains(hold, "early") || !strings.Contains(hold, "late") {
		t.Errorf("Patroni's election does not wait for both nodes: %s", hold)
	}

	d.WantTexts(d.run(0, "snapshot", "get", "/app/", d.dir), 0, "Heidelberg", "the last restore went back")
	d.WantExit(d.restoreOn(h, "--yes", "--bump-revision=1", at, frequent), 0, "restore-done")
	d.WantTexts(d.restoreOn(h, "--yes", "--bump-revision=1", fmt.Sprint("--at=", moment+1), frequent), 78)
}

// TestFindAndReadADeletedKey uses this host's snapshots, in a directory that another cluster shares.
func TestFindAndReadADeletedKey(t *testing.T) {
	d := sharedDisk{scenario.New(t, 1), t.TempDir()}
	h, neighbour := d.Lab.Host("3.6"), d.Lab.Host("3.6")
	onHost := func(args ...string) cluster.Result {
		args = slices.Concat([]string{"snapshot"}, args, h.IdentityFlags())
		return d.Lab.ElasticRun(cluster.Command{Args: args, Env: []string{"ELASTIC_ETCD_SNAPSHOT_DIR=" + d.dir}})
	}

	const binary = "\x00\xff\n"
	d.Bootstrap(h)
	h.Put("/app/logo", binary)
	first := d.saveFrequent(h)
	between, undo := time.Now().Format(time.RFC3339Nano), fmt.Sprint("--at=", h.Revision())
	deleted, err := h.Client().Delete(t.Context(), "/app/", clientv3.WithPrefix())
	d.failOn(err)
	second := d.saveFrequent(h)
	_, err = h.Client().Compact(t.Context(), deleted.Header.Revision)
	d.failOn(err)
	h.Put("/app/new", "key")
	third := d.saveFrequent(h)
	bootstrapCompacting(d.Scenario, neighbour)
	d.save(neighbour)
	d.run(78, "snapshot", "log", "/app/", d.dir)

	log := onHost("log", "--since="+between, "/app/")
	d.WantTexts(log, 0, "delete  /app/logo  (undo with "+undo+")", "/app/new")
	if strings.Count(log.Stdout, "\n  ") != 2 { // the headings are not indented
		t.Errorf("want two changes: %s", log)
	}

	for _, at := range []string{undo, "--at=" + between} {
		if r := onHost("get", at, "--value", "/app/logo"); r.Stdout != binary {
			t.Errorf("want %q: %s", binary, r)
		}
	}

	d.WantTexts(onHost("get", "--value", "/app/"), 78, "there is no key")
	d.WantTexts(onHost("get", undo, "/app/", third), 78, fmt.Sprint("the nearest later moment is --at=", deleted.Header.Revision))
	d.WantTexts(onHost("check", "frequent/"+filepath.Base(first)), 0, "is complete\n"+first+"\n")
	d.WantTexts(h.Shell(fmt.Sprintf("cat %s | %s snapshot log /app/ -", second, d.Lab.Binary())).Wait(), 0, "put     /app/logo", undo)

	damage := func(file string) { d.failOn(os.WriteFile(file, make([]byte, len(d.contentOf(file))), 0o600)) }
	damage(second)
	d.WantTexts(onHost("log", "/app/"), 0, "put     /app/logo", fmt.Sprintf("revisions %d to %[1]d were compacted", deleted.Header.Revision), "/app/new")
	damage(third)
	d.WantTexts(onHost("check"), 0, "choosing another snapshot", "is complete\n"+first+"\n")
	d.WantTexts(onHost("get", "/app/"), 0, "/app/logo")
	d.WantTexts(onHost("check", third), 78, "is not a complete snapshot")
}
