package slots

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

// TestParallel lets a test and its subtest share a single slot. It would hang if the parent kept the slot.
func TestParallel(t *testing.T) {
	dir, usual := t.TempDir(), lockDir
	lockDir = func() (string, error) { return dir, nil }
	if err := os.Setenv(CountEnv, "1"); err != nil { // t.Setenv would forbid parallel subtests
		t.Fatal(err)
	}
	t.Cleanup(func() {
		wantTaken(t, false)
		lockDir = usual
		os.Unsetenv(CountEnv)
	})

	t.Run("parent", func(t *testing.T) {
		Parallel(t)
		wantTaken(t, true)
		t.Run("child", func(t *testing.T) {
			Parallel(t)
			wantTaken(t, true)
		})
	})
}

func TestCountIsTheLimit(t *testing.T) {
	dir, usual := t.TempDir(), lockDir
	lockDir = func() (string, error) { return dir, nil }
	defer func() { lockDir = usual }()
	const count = 2
	for taken := range count {
		slot, err := tryAcquire(count)
		if slot == nil {
			t.Fatalf("with %d of %d slots taken: got none, %v", taken, count, err)
		}
		defer unlock(slot)
	}

	if slot, err := tryAcquire(count); slot != nil || err != nil {
		t.Errorf("with all slots taken: got %v, %v", slot, err)
	}
}

func wantTaken(t *testing.T, want bool) {
	t.Helper()
	file, err := lock("slot-0", syscall.LOCK_EX|syscall.LOCK_NB)
	if err == nil {
		file.Close()
	}
	if errors.Is(err, syscall.EWOULDBLOCK) != want {
		t.Errorf("want the slot taken: %t; locking it returned %v", want, err)
	}
}
