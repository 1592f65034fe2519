package datadir

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestKeptOffFormat1(t *testing.T) {
	want := &joiner.KeptOff{
		Time: time.Date(2027, 1, 9, 1, 40, 0, 0, time.UTC), Collected: 0x4ae1b10b90d18c45, Timers: []string{"elastic-etcd-maintain.timer"},
	}
	if diff := cmp.Diff(want, ReadKeptOff("testdata/off-1")); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestKeptOffUntilItEnds(t *testing.T) {
	dir := t.TempDir()
	hasLeft := func() bool {
		d, err := Read(dir, "")
		if err != nil {
			t.Fatal(err)
		}
		return d.KeptOff.HasLeft()
	}

	if err := KeepOff(dir, joiner.KeptOff{}); err != nil || !hasLeft() {
		t.Fatalf("KeepOff() = %v, and the host has left: %t", err, hasLeft())
	}
	if err := os.WriteFile(filepath.Join(dir, keptOffFile), []byte("{"), 0o600); err != nil || !hasLeft() {
		t.Errorf("a damaged record lets the host start: %v", err)
	}
	if err := EndKeptOff(dir); err != nil || hasLeft() {
		t.Errorf("EndKeptOff() = %v, and the host has left: %t", err, hasLeft())
	}
}
