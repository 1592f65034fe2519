package backup

import (
	"io"
	"testing"
	"time"
)

func TestRoomForEtcd(t *testing.T) {
	for dataDir, want := range map[string]int64{t.TempDir(): 200, "/dev": 0, "": 0} {
		if got := (Store{Dir: t.TempDir(), DataDir: dataDir}).roomForEtcd(100); got != want {
			t.Errorf("with the data dir %q, %d bytes stay free, want %d", dataDir, got, want)
		}
	}
}

// TestTimeoutWriter: the request is cancelled while the write still hangs.
func TestTimeoutWriter(t *testing.T) {
	r, hangs := io.Pipe()
	w := timeoutWriter{hangs, time.Millisecond, func() { _, _ = r.Read(make([]byte, 1)) }}
	if _, err := w.Write([]byte("x")); err == nil {
		t.Error("the snapshot goes on without its request")
	}
}
