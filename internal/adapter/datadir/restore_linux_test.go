package datadir

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"
)

// TestRoomAfterKilledRestore: the files that a killed restore left behind count as free space for the next
// one. Other files do not.
func TestRoomAfterKilledRestore(t *testing.T) {
	mountsApart(t)
	fill := func(path string) {
		plant(t, filepath.Dir(path), map[string]string{filepath.Base(path): string(make([]byte, 40<<20))})
	}

	for name, c := range map[string]struct {
		data, wal string // files below the data directory, and beside the WAL directory
		fits      bool
	}{
		"nothing left":       {"", "", true},
		"killed":             {stagingName + "/data/member/snap/db", "", true},
		"killed, the WAL":    {"", ".wal." + stagingName + "/wal/0.tmp", true},
		"another file":       {"db", "", false},
		"another WAL's file": {"", ".other." + stagingName + "/wal/0.tmp", false},
	} {
		dir, logs := smallDisk(t, "tmpfs", "50m"), smallDisk(t, "tmpfs", "140m")
		if c.data != "" {
			fill(filepath.Join(dir, c.data))
		}
		if c.wal != "" {
			fill(filepath.Join(logs, c.wal))
		}
		err := Room(dir, filepath.Join(logs, "wal"), 12<<20)
		if (err == nil) != c.fits || err != nil && !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("%s: %v", name, err)
		}
	}

	if err := Room(filepath.Join(t.TempDir(), "none", "yet"), "", 1<<20); err != nil {
		t.Errorf("no data directory: %v", err)
	}
}

func TestRestoreNeedsRoomForTwoSegments(t *testing.T) {
	mountsApart(t)
	for size, fits := range map[string]bool{"135m": false, "140m": true} {
		dir := smallDisk(t, "tmpfs", size)
		for _, wal := range []string{"", filepath.Join(dir, "wal")} {
			if err := Room(filepath.Join(dir, "data"), wal, 10<<20); (err == nil) != fits {
				t.Errorf("%s with the WAL directory %q: %v", size, wal, err)
			}
		}
	}
}
