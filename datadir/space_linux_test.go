package datadir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestShort(t *testing.T) {
	mountsApart(t)
	for size, want := range map[string]string{"60m": "60 MB are free", "70m": ""} {
		dir := t.TempDir()
		if err := unix.Mount("none", dir, "tmpfs", 0, "size="+size); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = unix.Unmount(dir, 0) })
		d := read(t, t.TempDir(), filepath.Join(dir, "none", "yet"))
		if got := d.Short; !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", size, got, want)
		}
	}
	if d := read(t, t.TempDir(), "/proc/none/yet"); d.Short != "" {
		t.Errorf("/proc: %q", d.Short)
	}
}

// TestArchiveToRestore: the old data fills more than half of its disk. Archive fails because a new member would have
// no room, but ArchiveToRestore succeeds.
func TestArchiveToRestore(t *testing.T) {
	mountsApart(t)
	dir := t.TempDir()
	if err := unix.Mount("none", dir, "tmpfs", 0, "size=3m"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, 0) })
	plant(t, dir, map[string]string{seg0: ran, "member/snap/old": strings.Repeat("x", 2<<20)})
	d := read(t, dir, "")
	if why := NoArchiveToRestore(dir, "", d); d.NoArchive == "" || why != "" {
		t.Errorf("no archive: %q, and none to restore: %q", d.NoArchive, why)
	}
	if _, err := Archive(dir, "", noon); err == nil {
		t.Error("the archive left no room for a new member")
	}
	if _, err := ArchiveToRestore(dir, "", noon); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "member"+stamp, "snap/old")); err != nil {
		t.Error(err)
	}
}
