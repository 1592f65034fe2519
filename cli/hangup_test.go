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
		synctest.Wait() // for the first poll
		if ctx.Err() != nil {
			t.Error("it is interrupted while all outputs are open")
		}
		reader.Close()
		select {
		case <-ctx.Done():
		case <-time.After(time.Hour): // virtual time. A child process of another test may briefly keep the pipe open
			t.Error("it goes on although nothing reads the pipe")
		}
	})
}
