package server

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/bbolt"
)

// TestExpireCountsWhatIsWritten: tokens are not counted as expired if their transaction is rolled back because
// another change in it fails.
func TestExpireCountsWhatIsWritten(t *testing.T) {
	f, err := Open(filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	if err := f.Create(t.Context(), "old", NewToken{Size: 3}); err != nil {
		t.Fatal(err)
	}

	later := time.Now().Add(time.Hour)
	broken := errors.New("broken")
	type end struct {
		n   int
		err error
	}
	ends := make(chan end, 1)
	f.commits.writing.Lock() // as during a write
	go func() {
		n, err := f.Expire(t.Context(), later, time.Time{})
		ends <- end{n, err}
	}()

	awaitPending(t, f.commits, 1)
	go f.commits.write(func(*bbolt.Tx) error { return broken })
	awaitPending(t, f.commits, 2)
	f.commits.writing.Unlock()
	if got := <-ends; got.n != 0 || !errors.Is(got.err, broken) {
		t.Errorf("undone: %d have expired, %v", got.n, got.err)
	}

	if n, err := f.Expire(t.Context(), later, time.Time{}); n != 1 || err != nil {
		t.Errorf("the token is still there: %d have expired, %v", n, err)
	}
}

// TestExpireOfADeletedToken: a token that was deleted earlier in the same transaction
// does not count as expired.
func TestExpireOfADeletedToken(t *testing.T) {
	f, err := Open(filepath.Join(t.TempDir(), "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	for _, token := range []string{"old", "older"} {
		if err := f.Create(t.Context(), token, NewToken{Size: 3, By: "10.0.0.1/32"}); err != nil {
			t.Fatal(err)
		}
	}

	ends := make(chan error, 2)
	f.commits.writing.Lock() // as during a write
	go func() { ends <- f.Delete(t.Context(), "old") }()
	awaitPending(t, f.commits, 1)
	go func() {
		n, err := f.Expire(t.Context(), time.Now().Add(time.Hour), time.Time{})
		if n != 1 {
			t.Errorf("%d have expired", n)
		}
		ends <- err
	}()

	awaitPending(t, f.commits, 2)
	f.commits.writing.Unlock()
	if err := errors.Join(<-ends, <-ends); err != nil {
		t.Error(err)
	}

	if err := f.db.View(func(tx *bbolt.Tx) error {
		if key, _ := tx.Bucket([]byte(creatorsBucket)).Cursor().First(); key != nil {
			t.Errorf("%s still has some", key)
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
}
