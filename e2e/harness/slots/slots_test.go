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

func TestEveryTakenSlotCounts(t *testing.T) {
	dir, usual := t.TempDir(), lockDir
	lockDir = func() (string, error) { return dir, nil }
	defer func() { lockDir = usual }()
	last, err := lock("slot-2", syscall.LOCK_EX)
	if err != nil {
		t.Fatal(err)
	}
	defer unlock(last)
	if slot, err := tryAcquire(3, 1); slot != nil || err != nil {
		t.Fatalf("with one slot open and one taken: got %v, %v", slot, err)
	}
	slot, err := tryAcquire(3, 2)
	if slot == nil {
		t.Fatalf("with two slots open and one taken: got none, %v", err)
	}
	unlock(slot)
}

func TestOpenSlots(t *testing.T) {
	for _, c := range []struct {
		count    int
		pressure float64
		want     int
	}{{12, 0, 12}, {12, 84, 8}, {12, 100, 4}, {1, 100, 1}} {
		if got := openSlots(c.count, c.pressure); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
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
