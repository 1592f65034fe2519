package host

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

var snapshotName = snapdir.Name{Cluster: 7, Revision: 1, At: time.Now()}.String()

func newHostWithoutPast(t *testing.T) rig {
	h := newRig(t, settings.Settings{}, logrus.New())
	h.Settings.HistoryDir = t.TempDir()
	h.Settings.Policy.DataDir = t.TempDir()
	h.Settings.Backup.Dir = t.TempDir()
	return h
}

func TestPastOnDisk(t *testing.T) {
	h := newHostWithoutPast(t)
	dir := h.Settings.Backup.Dir
	write := func(name string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	write("notes.txt")
	if got := ReadPast(t.Context(), h.host.Settings()); got != (joiner.Past{}) {
		t.Errorf("beside another file, the past is %+v", got)
	}

	write(snapshotName)
	if err := h.Settings.PeersFile().Save(statedir.Peers{Cluster: 7}); err != nil {
		t.Fatal(err)
	}
	want := joiner.Past{Record: string(h.Settings.PeersFile()), Directory: dir}
	if got := ReadPast(t.Context(), h.host.Settings()); got != want {
		t.Errorf("the past is %+v, want %+v", got, want)
	}
}

func TestUnmountedSnapshotsAreAPast(t *testing.T) {
	h := newHostWithoutPast(t)
	point := h.Settings.Backup.Dir
	h.Settings.Backup.Dir = filepath.Join(point, "etcd")
	if got := ReadPast(t.Context(), h.host.Settings()); got != (joiner.Past{}) {
		t.Errorf("without a directory, the past is %+v", got)
	}

	h.Settings.UnmountedSnapshots = point
	if got := ReadPast(t.Context(), h.host.Settings()); got.Unread == "" {
		t.Errorf("without its disk, the past is %+v", got)
	}
}

func TestPastInBucket(t *testing.T) {
	listing := func(contents string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, "<ListBucketResult><Name>backups</Name>%s</ListBucketResult>", contents)
		}
	}
	snapshot := "<Contents><Key>etcd/snapshots/" + snapshotName + ".age</Key><Size>1</Size></Contents>"
	denying := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }

	for name, c := range map[string]struct {
		serve                  http.HandlerFunc
		hasSnapshots, isUnread bool
	}{
		"empty":      {listing(""), false, false},
		"a snapshot": {listing(snapshot), true, false},
		"no access":  {denying, false, true},
	} {
		server := httptest.NewServer(c.serve)
		h := newHostWithoutPast(t)
		h.Settings.Backup.Bucket = "s3://backups/etcd?endpoint=" + server.URL
		h.Settings.Bucket.Root = t.TempDir()
		h.Settings.Bucket.Env = environ.Vars{"AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=key", "AWS_REGION=us-east-1"}

		got := ReadPast(t.Context(), h.host.Settings())
		server.Close()
		if (got.Bucket != "") != c.hasSnapshots || (got.Unread != "") != c.isUnread {
			t.Errorf("%s: the past is %+v", name, got)
		}
	}
}
