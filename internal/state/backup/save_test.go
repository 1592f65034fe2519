package backup

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRoomForEtcd(t *testing.T) {
	for dataDir, want := range map[string]int64{t.TempDir(): 200, "/dev": 0, "": 0} {
		if got := (Saver{Dir: t.TempDir(), DataDir: dataDir}).roomForEtcd(100); got != want {
			t.Errorf("with the data dir %q, %d bytes stay free, want %d", dataDir, got, want)
		}
	}
}

func TestSaveWaitsForAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := Saver{Dir: t.TempDir()}
		other := must(snapdir.Open(s.Dir))
		if _, err := s.beginOnceFree(t.Context(), joiner.Status{}); !errors.Is(err, snapdir.ErrBusy) {
			t.Fatalf("beside a save that hangs: got %v", err)
		}
		time.AfterFunc(busyTimeout/2, func() { other.Close() })
		run, err := s.beginOnceFree(t.Context(), joiner.Status{})
		if err != nil {
			t.Fatal(err)
		}
		run.dir.Close()
	})
}

// TestTimeoutWriter: the request is cancelled while the write still hangs.
func TestTimeoutWriter(t *testing.T) {
	r, hangs := io.Pipe()
	w := TimeoutWriter{hangs, time.Millisecond, func() { _, _ = r.Read(make([]byte, 1)) }}
	if _, err := w.Write([]byte("x")); err == nil {
		t.Error("the snapshot goes on without its request")
	}
}

// TestNoPlainBeforeRemoval: if the recipient is missing or invalid, no snapshot is saved, rather than an unencrypted
// one.
func TestNoPlainBeforeRemoval(t *testing.T) {
	_, sample := openSample(t)
	for to, sound := range map[string]bool{"": false, "age1wrong": false, must(agekeys.NewClassic()).Recipient().String(): true} {
		s := ReadConfig([]string{"ELASTIC_ETCD_SNAPSHOT_DIR=" + sampleDir, "ELASTIC_ETCD_SNAPSHOT_RECIPIENT=" + to}).BeforeRemoval()
		if keys, err := s.recipients(*sample.Cluster); (err == nil) != sound || (len(keys) == 1) != sound {
			t.Errorf("%q: %d keys, %v", to, len(keys), err)
		}
	}
}
