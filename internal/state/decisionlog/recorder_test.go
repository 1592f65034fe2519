package decisionlog

import (
	"testing"
	"testing/synctest"
	"time"
)

// A disk that hangs delays the exit by only one second.
func TestHistoryHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := Recorder{written: make(chan struct{})}
		start := time.Now()
		r.Close()
		if took := time.Since(start); took != closeTimeout {
			t.Errorf("the run ended after %s", took)
		}
	})
}
