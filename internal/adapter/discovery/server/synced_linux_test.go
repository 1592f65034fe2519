package server

import (
	"os"
	"path/filepath"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// unwritten counts the pages of a file that a power failure would lose: those that the kernel has
// not yet written to the disk.
func unwritten(t *testing.T, path string) uint64 {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	var all struct{ offset, length uint64 }
	var pages struct{ cached, dirty, writeback, evicted, recentlyEvicted uint64 }
	_, _, errno := unix.Syscall6(unix.SYS_CACHESTAT, f.Fd(), uintptr(unsafe.Pointer(&all)), uintptr(unsafe.Pointer(&pages)), 0, 0, 0)
	if errno != 0 {
		t.Skipf("this kernel does not count unwritten pages: %v", errno)
	}

	return pages.dirty + pages.writeback
}

// TestAcknowledgedIsOnDisk: what the store has acknowledged survives a power cut.
func TestAcknowledgedIsOnDisk(t *testing.T) {
	dir := t.TempDir()
	plain, path := filepath.Join(dir, "plain"), filepath.Join(dir, "db")
	if err := os.WriteFile(plain, []byte("not synced"), 0o600); err != nil {
		t.Fatal(err)
	}

	if unwritten(t, plain) == 0 {
		t.Skipf("the file system of %s has no unwritten pages", dir)
	}

	store, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()

	for what, do := range map[string]func() error{
		"a new token":    func() error { return store.Create(t.Context(), "t", NewToken{Size: 3}) },
		"a second sync":  func() error { return store.commits.resync() },
		"a second token": func() error { return store.Create(t.Context(), "u", NewToken{Size: 3}) },
	} {
		if err := do(); err != nil {
			t.Fatal(err)
		}
		if n := unwritten(t, path); n != 0 {
			t.Errorf("%s: %d pages are not on the disk", what, n)
		}
	}
}
