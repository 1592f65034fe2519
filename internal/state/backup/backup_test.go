package backup

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// TestBeforeRemoval: a host keeps snapshots if their directory is configured, or the timer is
// enabled.
func TestBeforeRemoval(t *testing.T) {
	timed := t.TempDir()
	link := filepath.Join(timed, "/etc/systemd/system/timers.target.wants", Timer)
	if err := os.MkdirAll(filepath.Dir(link), 0o700); err != nil {
		t.Fatal(err)
	}

	if err := os.Symlink("/usr/lib/systemd/system/elastic-etcd-snapshot.timer", link); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		root string
		env  environ.Vars
		dir  string
		keep int
	}{
		{t.TempDir(), nil, "", 7},
		{timed, nil, "/var/backups/etcd", 7},
		{timed, environ.Vars{"ELASTIC_ETCD_SNAPSHOT_KEEP=3"}, "/var/backups/etcd", 3},
		{t.TempDir(), environ.Vars{"ELASTIC_ETCD_SNAPSHOT_DIR=/srv", "ELASTIC_ETCD_SNAPSHOT_KEEP=0"}, "/srv", 7},
	} {
		config := ReadConfig(c.env)
		config.TimerEnabled = TimerEnabledAt(c.root)
		if got := config.BeforeRemoval(); got.Dir != c.dir || config.Keep != c.keep {
			t.Errorf("%q: %q, %d", c.env, got.Dir, got.Keep)
		}
	}
}

// The sample was written by snapshot save from etcd 3.6, and is never rewritten. Its key protects nothing else.
const (
	sampleDir  = "testdata"
	sampleFile = sampleDir + "/etcd-20261226T110047Z-cdf818194e3a8c32-r2.db.age"
	sampleKey  = sampleDir + "/identity.txt"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// openSample returns the plain content of the sample.
func openSample(t *testing.T) ([]byte, snapfile.Snapshot) {
	t.Helper()
	plain := must(io.ReadAll(must(age.Decrypt(bytes.NewReader(must(os.ReadFile(sampleFile))), sampleIdentities()...))))
	return plain, must(snapfile.Source{Path: sampleFile, Identities: sampleIdentities()}.Check(t.Context()))
}
