package cli

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestClosedOutputInterrupts(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	reader, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := untilHangup(t.Context(), io.Discard, file, pipe)
		defer cancel()
		time.Sleep(2 * hangupPoll)
		if ctx.Err() != nil {
			t.Error("it is interrupted while all outputs are open")
		}
		reader.Close()
		for end := time.Now().Add(time.Hour); ctx.Err() == nil; time.Sleep(hangupPoll) { // a child of another test may have a copy for a moment
			if time.Now().After(end) {
				t.Fatal("it goes on although nothing reads the pipe")
			}
		}
	})
}
