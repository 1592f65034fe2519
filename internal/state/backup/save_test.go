package backup

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRoomForEtcd(t *testing.T) {
	const size, log = 100, 5 * room.WALFile
	running, joining := room.OfRunningMember(size).Total(), room.OfNewMember(size, log).Total()
	for name, c := range map[string]struct {
		saver Saver
		data  joiner.OwnData
		want  int64
	}{
		"beside a running member":               {Saver{DataDir: t.TempDir()}, joiner.OwnMember, running},
		"beside a member that is about to join": {Saver{DataDir: t.TempDir()}, joiner.OwnNone, joining},
		"beside damaged data":                   {Saver{DataDir: t.TempDir()}, joiner.OwnDamaged, joining},
		"on another disk":                       {Saver{DataDir: "/dev"}, joiner.OwnNone, room.WALFile},
		"on a host without etcd":                {Saver{}, joiner.OwnNone, room.WALFile},
		"an unknown member may share the disk":  {Saver{mayShareDisk: true}, joiner.OwnNone, running},
	} {
		c.saver.Dir, c.saver.LogToJoin = t.TempDir(), log
		if got := c.saver.roomForEtcd(size, joiner.Status{Data: c.data}); got != c.want {
			t.Errorf("%s: %d bytes stay free, want %d", name, got, c.want)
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
