package snapfile

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestBacklog(t *testing.T) {
	want := make([]byte, 3<<20+1)
	rand.Read(want)
	for name, c := range map[string]struct {
		pause    time.Duration
		dir      string
		room     int64
		end      error
		releases bool
	}{
		"fast upload":   {time.Millisecond, t.TempDir(), 1, nil, false},
		"slow upload":   {time.Minute, t.TempDir(), 1, nil, true},
		"failed source": {time.Minute, t.TempDir(), 1, io.ErrUnexpectedEOF, true},
		"full disk":     {time.Minute, t.TempDir(), math.MaxInt64, nil, false},
		"no directory":  {time.Minute, "/nonexistent", 1, nil, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, w := io.Pipe()
			released := make(chan bool, 1)
			go func() {
				_, _ = w.Write(want)
				w.CloseWithError(c.end)
				released <- true
			}()

			b := NewBacklog(r, time.Second, c.dir, c.room)
			defer b.Close()
			head, _ := io.ReadAll(io.LimitReader(b, 1000))
			time.Sleep(c.pause) // on the fake clock
			if got := len(released) > 0; got != c.releases {
				t.Errorf("%s: the source was read to its end: %t", name, got)
			}

			if rest, err := io.ReadAll(b); !errors.Is(err, c.end) || !bytes.Equal(append(head, rest...), want) {
				t.Errorf("%s: got %d more bytes, and %v", name, len(rest), err)
			}
		})
	}
}
