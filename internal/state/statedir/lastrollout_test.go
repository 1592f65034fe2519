package statedir

import (
	"errors"
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
)

func TestLastRollout(t *testing.T) {
	d := LastRolloutIn(t.TempDir())
	lock, err := d.Lock()
	must(t, err)
	defer lock.Close()
	if _, err := d.Lock(); !errors.Is(err, ErrRolloutLocked) {
		t.Errorf("a second lock: %v", err)
	}

	sample, err := os.ReadFile("testdata/order-1.json")
	must(t, err)
	must(t, os.WriteFile(d.file(), sample, privateMode))
	want := rollout.Record{Cluster: 0xc1, Serial: "B", Series: "A", State: rollout.Failed, Why: "etcd did not start"}
	if got := d.Read(); got != want {
		t.Errorf("format 1 reads as %+v", got)
	}
}
