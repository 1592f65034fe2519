package server_test

import (
	"context"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server/storetest"
)

func TestFileStore(t *testing.T) {
	store, err := server.Open(filepath.Join(t.TempDir(), "d.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	store.Allot(storetest.Quota())
	storetest.Run(t, store)
}

func TestExpireEvery(t *testing.T) {
	store, err := server.Open(filepath.Join(t.TempDir(), "d.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()

	reported, done := make(chan int), sync.WaitGroup{}
	defer done.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done.Go(func() {
		server.ExpireEvery(ctx, store, server.Ages{Open: time.Nanosecond}, time.Millisecond, func(n int, err error) {
			if err != nil {
				t.Error(err)
			}
			reported <- n
		})
	})

	for _, token := range []string{"a", "b"} { // a later round sees the second one
		if err := store.Create(t.Context(), token, server.NewToken{Size: 1}); err != nil {
			t.Fatal(err)
		}
		if n := <-reported; n != 1 {
			t.Errorf("%d are gone", n)
		}
	}
}
