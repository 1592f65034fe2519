package bolt

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	bolt "go.etcd.io/bbolt"
)

// TestOverlongPage: bbolt crashes on a page that extends beyond the file only if it overlaps another page
// in use.
func TestOverlongPage(t *testing.T) {
	const pageSize = 4096
	sound := made(t, filled("key", 300, 40))
	file, err := Open(bytes.NewReader(sound), int64(len(sound)))
	if err != nil {
		t.Fatal(err)
	}

	w := file.walker(1 << 30)
	if err := w.check(file.root, 0); err != nil {
		t.Fatal(err)
	}

	var used []uint64
	for id := range file.limit {
		if w.seen[id/64]&(1<<(id%64)) != 0 {
			used = append(used, id)
		}
	}

	overlong := func(id uint64) ([]byte, error) {
		b := slices.Clone(sound)
		b[id*pageSize+13] = 0x01 // 256 overflow pages
		f, err := Open(bytes.NewReader(b), int64(len(b)))
		if err != nil {
			t.Fatal(err)
		}
		return b, f.Check(1 << 30)
	}

	if _, err := overlong(used[0]); err == nil || errors.Is(err, ErrOverlong) {
		t.Errorf("the first page covers all others: %v", err)
	}

	b, err := overlong(used[len(used)-1])
	if !errors.Is(err, ErrOverlong) {
		t.Fatalf("the last page covers no other: %v", err)
	}

	path := filepath.Join(t.TempDir(), "db")
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}

	db, err := bolt.Open(path, 0o600, &bolt.Options{NoFreelistSync: true})
	if err != nil {
		t.Fatalf("bbolt does not open it: %v", err)
	}

	db.Close()
}
