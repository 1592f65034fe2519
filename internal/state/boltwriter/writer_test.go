package boltwriter

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// written returns a database with these keys in the bucket "key", beside an empty bucket.
func written(t *testing.T, keys map[string]string) *bbolt.DB {
	f := must(os.Create(filepath.Join(t.TempDir(), "db")))
	defer f.Close()
	w := New(f, 4096)
	must(0, w.AddBucket("key", func(put Put) (err error) {
		for _, key := range slices.Sorted(maps.Keys(keys)) {
			err = errors.Join(err, put([]byte(key), []byte(keys[key])))
		}
		return err
	}))
	must(0, w.AddBucket("empty", func(Put) error { return nil }))
	if size := must(w.Close()); size != must(f.Stat()).Size() {
		t.Errorf("the size is %d, but the file has %d bytes", size, must(f.Stat()).Size())
	}

	db := must(bbolt.Open(f.Name(), 0o600, &bbolt.Options{NoSync: true}))
	t.Cleanup(func() { db.Close() })
	return db
}

func wantContent(t *testing.T, db *bbolt.DB, want map[string]string) {
	t.Helper()
	must(0, db.View(func(tx *bbolt.Tx) error {
		for err := range tx.Check() {
			t.Errorf("bbolt finds a fault: %v", err)
		}

		keys := tx.Bucket([]byte("key"))
		if got := keys.Stats().KeyN; got != len(want) {
			t.Errorf("got %d keys, want %d", got, len(want))
		}
		for key, value := range want {
			if string(keys.Get([]byte(key))) != value {
				t.Fatalf("the value of %q differs", key)
			}
		}
		return nil
	}))
}

// TestBboltUsesTheResult deletes most keys afterwards, so that bbolt has to rebalance each level of the tree.
func TestBboltUsesTheResult(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	// With long keys, a branch page has three elements, so the counts cover each remainder at three levels.
	for count := range 60 {
		keys := map[string]string{}
		for i := range count * count / 9 {
			size := []int{0, 10, 2100, 9000}[random.IntN(4)]
			keys[fmt.Sprintf("%0*d", []int{8, 1200}[count%2], i)] = string(bytes.Repeat([]byte{byte(i)}, size))
		}

		db := written(t, keys)
		wantContent(t, db, keys)

		must(0, db.Update(func(tx *bbolt.Tx) (err error) {
			for key := range keys {
				if random.IntN(10) > 0 {
					err = errors.Join(err, tx.Bucket([]byte("key")).Delete([]byte(key)))
					delete(keys, key)
				}
			}
			return errors.Join(err, tx.Bucket([]byte("empty")).Put([]byte("a"), nil))
		}))
		wantContent(t, db, keys)
	}
}

func TestKeysMustAscend(t *testing.T) {
	w := New(must(os.Create(filepath.Join(t.TempDir(), "db"))), 4096)
	if err := w.AddBucket("key", func(put Put) error { return errors.Join(put([]byte("a"), nil), put([]byte("a"), nil)) }); err == nil {
		t.Error("a key was put twice")
	}
}
