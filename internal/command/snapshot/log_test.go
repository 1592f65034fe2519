package snapshot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"filippo.io/age"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// history is a running cluster, and the directory of its snapshots.
type history struct {
	*fakekv.Server
	t              *testing.T
	dir            string
	stdout, stderr strings.Builder
}

func newHistory(t *testing.T, id snapcatalog.TimelineID) *history {
	h := &history{Server: fakekv.Start(t), t: t, dir: t.TempDir()}
	h.Write(snapcatalog.TimelineKey + "=" + string(snapcatalog.Timeline{ID: id, Cluster: fakekv.ClusterID}.Value()))
	return h
}

const ownID, otherID = "000000000000000a", "000000000000000b"

func (h *history) connect(context.Context) (*keyhistory.Etcd, error) { return h.Client(), nil }

func etcdIsDown(context.Context) (*keyhistory.Etcd, error) { return nil, errors.New("it is down") }

func (h *history) logger() *logrus.Logger {
	h.stdout.Reset()
	h.stderr.Reset()
	logger := logrus.New()
	logger.Out = &h.stderr
	return logger
}

func (h *history) catalog() backup.Catalog {
	return backup.Catalog{Stores: []backup.Store{backup.Directory(h.dir)}}
}

func (h *history) log(prefix string) *Log {
	return &Log{Prefix: []byte(prefix), Out: &h.stdout, Screen: screen.Pipe, Logger: h.logger(), Connect: h.connect}
}

// changesIn returns the lines of a log without the headings, which have the times, and without their alignment.
func changesIn(text string) (lines []string) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, " ") {
			lines = append(lines, strings.Join(strings.Fields(line), " "))
		}
	}
	return lines
}

func (h *history) wantLog(l *Log, code int, message string, lines ...string) {
	h.t.Helper()
	err := l.OfCatalog(h.t.Context(), h.catalog(), snapcatalog.Query{})
	got, want := strings.Join(changesIn(h.stdout.String()), "\n"), strings.Join(lines, "\n")
	if exit.Code(err) != code || got != want || !strings.Contains(fmt.Sprint(&h.stderr, err), message) {
		h.t.Errorf("got %v, %s\n%s\nwant %d, %s\n%s", err, &h.stderr, got, code, message, want)
	}
}

func TestLogContinuesInEtcd(t *testing.T) {
	h := newHistory(t, ownID)
	for _, change := range []string{"/a=1", "/b=1"} {
		h.Write(change)
		h.Save(h.dir, noon)
		h.Compact()
	}

	for _, change := range []string{"/a", "/c=1", "/c=2", "/c=3", "other=1"} {
		h.Write(change)
	}

	all := []string{"3 put /a", "4 put /b", "5 delete /a (undo with --at=4)", "6 put /c", "7 put /c", "8 put /c"}
	h.wantLog(h.log("/"), 0, "reading snapshot 2 of 2", all...)
	h.wantLog(h.log("/"), 0, "run: elastic-etcd restore --exact --keys=/a --at=4", all...)
	h.wantLog(h.log("/none"), 0, "found no change")

	l := h.log("/")
	l.Since.Revision = 4
	l.Until.Revision = 6
	h.wantLog(l, 0, "", all[1:4]...)

	other := newHistory(t, otherID)
	for range 5 {
		other.Write("/foreign=1")
	}

	for message, connect := range map[string]Connect{"from revision 5 on: it is down": etcdIsDown, "from the past": other.connect, "before revision 5": nil} {
		l = h.log("/")
		l.Connect = connect
		h.wantLog(l, 0, message, all[:2]...)
	}

	h.Write("") // including the timeline
	h.wantLog(h.log("/b"), 0, "", "4 put /b", "10 delete /b (undo with --at=9)")
}

func TestLogFollowsARestoreThatReusesRevisions(t *testing.T) {
	h, restored := newHistory(t, ownID), newHistory(t, ownID)
	h.Write("/a=1")
	h.Write("/a=2")
	h.Save(restored.dir, noon)
	base := snapcatalog.Data{Timeline: snapcatalog.Timeline{ID: ownID, Cluster: fakekv.ClusterID}, Revision: 2}
	restored.Write(snapcatalog.TimelineKey + "=" + string(snapcatalog.Restore{ID: otherID, Cluster: fakekv.ClusterID, Snapshot: base}.Timeline().Value()))
	restored.Write("/b=1")
	restored.wantLog(restored.log("/"), 0, "restored from revision 2", "3 put /a", "4 put /a", "4 put /b")
}

func TestLogNeedsNoSnapshotAndNoPrivateKey(t *testing.T) {
	h := newHistory(t, ownID)
	h.Write("/a=1")
	key, _ := agekeys.NewClassic()
	wrongKey, _ := agekeys.NewClassic()
	encrypted := filepath.Dir(h.Save(t.TempDir(), noon, key.Recipient()))
	h.Compact()
	h.Write("/a")
	lines := []string{"gap: revisions 2 to 3 " + wereCompacted, "4 delete /a (undo with --at=3)"}
	h.wantLog(h.log("/none"), 0, "may have changed in a gap", lines[0])
	for dir, message := range map[string]string{h.dir: "there is no snapshot", h.dir + "/none": "no such file", encrypted: "--identity"} {
		h.dir = dir
		h.wantLog(h.log("/"), 0, message, lines...)
		l := h.log("/")
		l.Connect = etcdIsDown
		h.wantLog(l, 78, message)
	}

	h.dir = encrypted
	l := h.log("/")
	l.Options.Identities = []age.Identity{wrongKey}
	h.wantLog(l, 78, "wrong identity", lines...)
}

func TestLogSparesEtcd(t *testing.T) {
	h := newHistory(t, ownID)
	h.Write("/a=1")
	for range maxFromEtcd - 1 {
		h.Write()
	}
	h.Write("other=1")
	h.wantLog(h.log("/"), 0, "", "gap: revisions 2 to 3 were not read, to spare etcd: add --since=2")
	l := h.log("/")
	l.Since.Revision = 2
	h.wantLog(l, 0, "", "3 put /a")
}

func TestLogOffersOnlyWhatRestoreDoes(t *testing.T) {
	h := newHistory(t, ownID)
	h.Write("/freed=leased", "/lock=leased", "/app/leader=1", "/registry/leases/a=k8s", "/pg/config={}", "/pg/initialize=7000000000000000001", "/pg/sync=a", "_elastic-etcd/size=3")
	h.Write("/freed=1")
	deleted := h.Write("/", "_elastic-etcd/size")
	for range 2 { // from etcd, and then from a snapshot
		for prefix, lines := range map[string][]string{
			"/pg/sync": {"5 delete /pg/sync"},
			"": {"5 delete /app/leader (undo with --at=4)", "5 delete /freed (undo with --at=4)", "5 delete /lock", "5 delete /pg/config (undo with --at=4)",
				"5 delete /pg/initialize", "5 delete /pg/sync", "5 delete /registry/leases/a"},
			"_elastic-etcd/": {"5 delete _elastic-etcd/size"},
		} {
			l := h.log(prefix)
			l.Since.Revision = deleted
			h.wantLog(l, 0, "", lines...)
		}
		h.Save(h.dir, noon)
	}
}

func TestLogKeepsOwnKeysInJSON(t *testing.T) {
	h := newHistory(t, ownID)
	h.wantLog(h.log(""), 0, "to see 1 change to elastic-etcd's own keys")

	l := h.log("")
	l.JSON = true
	if err := l.OfCatalog(t.Context(), h.catalog(), snapcatalog.Query{}); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(h.stdout.String(), snapcatalog.TimelineKey) {
		t.Errorf("the JSON lacks %s: %s", snapcatalog.TimelineKey, &h.stdout)
	}
}

func TestUndoIsNarrow(t *testing.T) {
	for keys, want := range map[string]string{
		"/a /b":                            "--exact --keys=/a --keys=/b",
		"/a/\x00":                          "--only-missing --keys=/a/",
		"/a /b /c /d /e /f /g /h /i /j /k": "--only-missing --keys=/",
		"a b c d e f g h i j k":            "--only-missing --all-keys",
	} {
		var d deletion
		for key := range strings.FieldsSeq(keys) {
			d.add(loggedChange{key: []byte(key), canUndo: true})
		}
		if got := strings.Join(d.selection(), " "); got != want {
			t.Errorf("selection for %q = %s, want %s", keys, got, want)
		}
	}
}

func TestLogSumsUpAMassDeletionOnlyAsText(t *testing.T) {
	h := newHistory(t, ownID)
	keys := []string{"/app/lock=leased"}
	for i := range 30 {
		keys = append(keys, fmt.Sprintf("/app/%d=1", i))
	}

	h.Write(keys...)
	l := h.log("/")
	l.Since.Revision = h.Write("/app/")
	h.Write("/app/new=1")
	h.wantLog(l, 0, "", `4 delete 31 keys that begin with "/app/" (undo 30 of them with --at=3)`, "5 put /app/new")

	l = h.log("/")
	l.JSON = true
	err := l.OfNamed(t.Context(), h.catalog(), filepath.Base(h.Save(h.dir, noon)), snapcatalog.Query{})
	var got struct{ Changes []Change }
	if err := errors.Join(err, json.Unmarshal([]byte(h.stdout.String()), &got)); err != nil || len(got.Changes) != 63 || got.Changes[31].Type != "delete" {
		t.Errorf("got %v: %s", err, &h.stdout)
	}
}

type failingOutput struct{ err error }

func (f failingOutput) Write([]byte) (int, error) { return 0, f.err }

func TestOnlyAClosedPipeIsQuiet(t *testing.T) {
	h := newHistory(t, ownID)
	h.Write("/" + strings.Repeat("a", 5000) + "=1")
	source := snapfile.Source{Path: h.Save(t.TempDir(), noon)}
	for cause, code := range map[error]int{syscall.EPIPE: 0, syscall.ENOSPC: 1} {
		ofEtcd, ofFile := h.log("/"), h.log("/")
		get := Get{Out: failingOutput{cause}, Logger: h.logger()}
		ofEtcd.Out = get.Out
		ofFile.Out = get.Out
		for i, err := range []error{ofEtcd.OfCatalog(t.Context(), h.catalog(), snapcatalog.Query{}), ofFile.OfFile(t.Context(), source), get.Run(t.Context(), source)} {
			if exit.Code(err) != code || h.stderr.Len() > 0 {
				t.Errorf("%d, %v: got %v, %s", i, cause, err, &h.stderr)
			}
		}
	}
}
