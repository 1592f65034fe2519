package flock

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func TestOpen(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	first, err := Open(path, os.O_CREATE, NoWait)
	if err != nil {
		t.Fatal(err)
	}

	if info, err := first.Stat(); err != nil || info.Mode() != 0o600 {
		t.Errorf("the file is not private: %v, %v", info, err)
	}

	for _, timeout := range []time.Duration{NoWait, time.Millisecond} {
		if _, err := Open(path, os.O_RDONLY, timeout); !errors.Is(err, ErrBusy) {
			t.Errorf("a second lock within %s: %v", timeout, err)
		}
	}

	go first.Close()
	for _, timeout := range []time.Duration{time.Hour, Forever} {
		next, err := Open(path, os.O_RDONLY, timeout)
		if err != nil {
			t.Fatal(err)
		}
		go next.Close()
	}
}

func TestOpenFollowsNoLink(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	if err := os.Symlink("elsewhere", path); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(path, os.O_CREATE, NoWait); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("got %v", err)
	}
}
