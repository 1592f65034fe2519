package statedir

import (
	"path/filepath"
	"testing"
)

// The samples are never rewritten.
func TestSnapshotPlaceSamples(t *testing.T) {
	root, err := filepath.Abs("testdata/snapshots-1")
	must(t, err)
	for unit, want := range map[string]SnapshotPlace{"etcd.service": InHostDir, "events.service": InOwnDir, "new.service": ""} {
		if got := ReadSnapshotPlace(root, unit); got != want {
			t.Errorf("ReadSnapshotPlace(%s) = %q, want %q", unit, got, want)
		}
	}
}
