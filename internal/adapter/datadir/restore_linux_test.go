package datadir

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// TestRoomAfterKilledRestore: the files that a killed restore left behind count as free space for the next
// one. Other files do not.
func TestRoomAfterKilledRestore(t *testing.T) {
	mountsApart(t)
	mount := func() string {
		dir := t.TempDir()
		if err := unix.Mount("none", dir, "tmpfs", 0, "size=80m"); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = unix.Unmount(dir, 0) })
		return dir
	}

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
		dir, logs := mount(), mount()
		if c.data != "" {
			fill(filepath.Join(dir, c.data))
		}
		if c.wal != "" {
			fill(filepath.Join(logs, c.wal))
		}
		err := Room(dir, filepath.Join(logs, "wal"), 1<<20)
		if (err == nil) != c.fits || err != nil && !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("%s: %v", name, err)
		}
	}

	if err := Room(filepath.Join(t.TempDir(), "none", "yet"), "", 1<<20); err != nil {
		t.Errorf("no data directory: %v", err)
	}
}
