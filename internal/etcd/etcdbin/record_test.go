package etcdbin

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/joiner"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantRecord(t *testing.T, h Host, want Record) {
	t.Helper()
	if got, exists := h.Read(); !exists || !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v (exists: %t), want %+v", got, exists, want)
	}
}

// commit commits a transaction to the database in a data directory, as each start of etcd does.
func commit(t *testing.T, dataDir string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Join(dataDir, "member/snap"), 0o700))
	db, err := bolt.Open(filepath.Join(dataDir, "member/snap/db"), 0o600, nil)
	must(t, err)
	must(t, db.Update(func(*bolt.Tx) error { return nil }))
	must(t, db.Close())
}

func TestStoredRecordOpens(t *testing.T) {
	wantRecord(t, Host{File: "testdata/record-1.json"}, Record{InUse: true, Minor: v(5), BootstrapWith: v(5), Upgrade: &Upgrade{To: v(6), Tried: true, Tx: 42}})
}

func TestDamagedRecordLeavesTheChoiceToTheData(t *testing.T) {
	h := Of(t.TempDir(), "etcd.service")
	must(t, h.Allow(v(5)))
	must(t, os.WriteFile(h.File, []byte(`{"minor":{"major":3,"minor":5},"upgrade":7}`), 0o644))
	wantRecord(t, h, Record{InUse: true})
}

func TestUpgradeOfTheOwnEtcd(t *testing.T) {
	h, data := Of(t.TempDir(), "etcd.service"), t.TempDir()
	commit(t, data)
	newer := packages(5)[0]

	must(t, h.BeginUpgrade(v(4), v(5)))
	must(t, h.RecordStart(newer, data))
	if h.MayHaveOpenedData(data) {
		t.Error("the data is reported as opened, although nothing was committed")
	}

	must(t, h.RecordStart(Package{}, data))
	if _, exists := h.Read(); exists || h.FinishUpgrade(v(5)) == nil {
		t.Error("the upgrade outlasts a start of the old etcd")
	}

	must(t, h.BeginUpgrade(v(4), v(5)))
	if h.FinishUpgrade(v(5)) == nil {
		t.Error("the upgrade is finished before a start")
	}

	must(t, h.RecordStart(newer, data))
	commit(t, data)
	must(t, h.BeginUpgrade(v(4), v(5)))
	must(t, h.RecordStart(newer, data))
	if !h.MayHaveOpenedData(data) {
		t.Error("a second try forgets that the first has opened the data")
	}

	must(t, h.FinishUpgrade(v(5)))
	must(t, h.FinishUpgrade(v(5)))
	wantRecord(t, h, Record{InUse: true, Minor: v(5)})
}

// A rollback of the second upgrade returns to the package of the first upgrade, not to the unit's own etcd.
func TestUpgradeAfterAnUnfinishedOne(t *testing.T) {
	h := Of(t.TempDir(), "etcd.service")
	must(t, h.BeginUpgrade(v(4), v(5)))
	must(t, h.RecordStart(packages(5)[0], t.TempDir()))
	if !h.MayHaveOpenedData(t.TempDir()) {
		t.Error("a database that cannot be read is reported as not opened")
	}
	must(t, h.BeginUpgrade(v(5), v(6)))
	must(t, h.AbandonUpgrade())
	wantRecord(t, h, Record{InUse: true, Minor: v(5)})
}

func TestInstalled(t *testing.T) {
	dir := t.TempDir()
	for path, mode := range map[string]os.FileMode{
		"3.10/etcd": 0o755, "3.10/etcdutl": 0o755, "3.6/etcd": 0o755, "3.6/etcdctl": 0o755, "3.6/etcdutl": 0o755,
		"3.5/etcd": 0o644, "3.7/etcdctl": 0o755, "3.6.16/etcd": 0o755, "old/etcd": 0o755,
	} {
		must(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(path)), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, path), nil, mode))
	}

	all := Installed(dir)
	want := []Package{{v(6), dir + "/3.6/etcd", dir + "/3.6/etcdctl", dir + "/3.6/etcdutl"}, {v(10), dir + "/3.10/etcd", "", dir + "/3.10/etcdutl"}}
	if !reflect.DeepEqual(all, want) {
		t.Fatalf("got %v, want %v", all, want)
	}

	for data, want := range map[joiner.Version]string{{}: all[0].Etcdutl, v(6): all[0].Etcdutl, v(7): all[1].Etcdutl, v(11): ""} {
		if got := Etcdutl(all, data); got != want {
			t.Errorf("etcdutl for %s: got %q, want %q", data, got, want)
		}
	}

	for path, want := range map[string]string{dir: all[0].Etcdctl, dir + "/3.7": all[0].Etcdctl, dir + "/3.6": ""} {
		t.Setenv("PATH", path)
		if got := Etcdctl(all); got != want {
			t.Errorf("etcdctl with PATH=%s: got %q, want %q", path, got, want)
		}
	}
}

// TestSecondAttempt: a host that has reached a new minor version never goes back to the unit's own etcd binary.
func TestSecondAttempt(t *testing.T) {
	to := joiner.Version{Major: 3, Minor: 5}
	for own, stays := range map[int64]bool{4: true, 5: false} {
		h := Host{File: filepath.Join(t.TempDir(), "etcd.service.etcd")}
		err := errors.Join(h.BeginUpgrade(joiner.Version{Major: 3, Minor: own}, to), h.RecordStart(Package{Minor: to, Etcd: "/etcd"}, t.TempDir()),
			h.BeginUpgrade(to, to), h.AbandonUpgrade())
		if err != nil || h.InUse() != stays {
			t.Errorf("from 3.%d: it runs the packages: %t, %v", own, h.InUse(), err)
		}
	}
}
