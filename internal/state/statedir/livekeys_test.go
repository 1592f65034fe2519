package statedir

import (
	"testing"
	"time"
)

func TestStoredLiveKeys(t *testing.T) {
	want := LiveKeys{Revision: 4711, InUse: 1600e6, Size: 52e6, Time: time.Date(2027, 1, 9, 3, 12, 45, 0, time.UTC)}
	if got := LiveKeysFile("testdata/live-keys-1.json").Read(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
