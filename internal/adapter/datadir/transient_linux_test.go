package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// TestFullDiskIsTransient: a full disk is a transient error. Afterwards, the bootstrap record is either absent or
// complete.
func TestFullDiskIsTransient(t *testing.T) {
	mountsApart(t)
	dir := t.TempDir()
	if err := unix.Mount("none", dir, "tmpfs", 0, "size=64k"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, 0) })

	filler := filepath.Join(dir, "filler")
	fill(t, filler)
	if err := WriteRecord(dir, "", mine); !errors.Is(err, syscall.ENOSPC) || !Passing(err) {
		t.Errorf("record: %v", err)
	}

	if r := read(t, dir, "").Record; r != nil {
		t.Errorf("half a record: %+v", r)
	}

	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}

	write(t, dir, mine)
	fill(t, filler)
	if err := MarkSpent(dir); !errors.Is(err, syscall.ENOSPC) || !Passing(err) {
		t.Errorf("spent: %v", err)
	}

	wantRecord(t, "not marked", dir, false)
}

func fill(t *testing.T, file string) {
	t.Helper()
	if err := os.WriteFile(file, make([]byte, 1<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("the disk is not full: %v", err)
	}
}

func TestPassing(t *testing.T) {
	for _, err := range []error{syscall.EDQUOT, syscall.EIO, syscall.ENOSPC, ErrRunning} {
		if !Passing(wrap("write", &os.PathError{Op: "write", Path: "x", Err: err})) {
			t.Errorf("%v is not transient", err)
		}
	}
	for _, err := range []error{nil, syscall.EACCES, syscall.EROFS, syscall.ENOTDIR, syscall.ELOOP, ErrLink, errMountPoint} {
		if Passing(wrap("write", err)) {
			t.Errorf("%v is transient", err)
		}
	}
}
