package joiner

import (
	"testing"
	"time"
)

func TestPauseBetweenRestarts(t *testing.T) {
	for second, want := range map[int64]time.Duration{0: 0, 4: 0, 6: 0, 7: 8 * time.Second, 14: time.Second, 15: 0, 25: 5 * time.Second} {
		if got := PauseBetweenRestarts(time.Unix(second, 0)); got != want {
			t.Errorf("pause at second %d = %s, want %s", second, got, want)
		}
	}
}
