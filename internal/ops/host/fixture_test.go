package host

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

// damagedDir returns a data dir without a WAL, and with a damaged database.
func damagedDir(t *testing.T) (dir, db string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "data")
	db = filepath.Join(dir, "member", "snap", "db")
	if err := os.MkdirAll(filepath.Dir(db), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(db, []byte(strings.Repeat("garbage!", 4096)), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir, db
}

func pathsIn(t *testing.T, dir string) (list []string) {
	t.Helper()
	err := filepath.Walk(dir, func(path string, _ os.FileInfo, err error) error {
		list = append(list, path)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// realData returns the data directory of n3, from a cluster of three members that were killed.
func realData(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("tar", "-xzf", "../../adapter/datadir/testdata/3.6.16.tar.gz", "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v: %s", err, out)
	}
	return dir
}

// fakeEtcd replaces a program, as a package manager does. The new program counts its runs.
func fakeEtcd(t *testing.T, path, version string) {
	t.Helper()
	script := "#!/bin/sh\necho >>" + path + ".asked\necho etcd Version: " + version + "\n"
	if err := os.WriteFile(path+".new", []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}

func wantVersion(t *testing.T, e *etcdbin.Program, minor int64) {
	t.Helper()
	want := joiner.Version{}
	if minor > 0 {
		want = joiner.Version{Major: 3, Minor: minor}
	}
	if got, err := e.Release(t.Context()); got.Version != want || (err != nil) != (minor == 0) {
		t.Errorf("etcd is %s (%v), want %s", got, err, want)
	}
}

// rig is the world of a host, with the parts that a test may replace.
type rig struct {
	*World
	*Parts
}

func newRig(t *testing.T, s settings.Settings, log *logrus.Logger) rig {
	t.Helper()
	parts := new(Parts)
	h, err := New(s, logging.NewReporter(log), Options{Parts: parts})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Close)
	return rig{NewWorld(h), parts}
}

// withStatus turns a simulated observation into an ObserveFunc.
func withStatus(p joiner.Policy, observe ScanFunc) ObserveFunc {
	return func(ctx context.Context) (joiner.Status, joiner.Observation, error) {
		o, err := observe(ctx)
		s, _ := joiner.StatusOf(p, o)
		return s, o, err
	}
}
