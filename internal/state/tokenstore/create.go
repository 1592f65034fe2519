package tokenstore

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
)

// ErrUnsafeStore means that two hosts could take the same slot of a token.
var ErrUnsafeStore = errors.New("this store does not enforce conditional writes, so hosts that start at the same time could bootstrap two clusters")

// racers is the number of concurrent writes in a test of the store. Some stores check a condition, but not atomically.
const racers = 8

// Create creates a token for size initial members below parent, and returns its location. It does so by racing conditional
// writes against each other, and returns ErrUnsafeStore unless each race has one winner.
func Create(ctx context.Context, parent *bucket.Store, size int) (bucket.Location, error) {
	random := make([]byte, 16)
	rand.Read(random)
	store := parent.Sub(fmt.Sprintf("%d-%x", size, random))
	// Hosts need this answer too, and S3 denies it to those who may not list the bucket.
	if _, err := store.Get(ctx, buckettoken.MarkerObject, buckettoken.MaxObjectSize); err != nil {
		return bucket.Location{}, err
	}

	version := bucket.Absent
	for i, condition := range []string{"If-None-Match", "If-Match"} {
		var err error
		if version, err = race(ctx, store, version, uint64(i*racers)); err != nil {
			return bucket.Location{}, fmt.Errorf("test the store with %s: %w", condition, err)
		}
	}

	return store.Location(), nil
}

// race writes unused tokens that differ in their counters, all on the condition that the version is old. It returns the
// version of the winner.
func race(ctx context.Context, store *bucket.Store, old bucket.Version, firstCounter uint64) (bucket.Version, error) {
	written := make([][]byte, racers)
	errs := make([]error, racers)
	var wg sync.WaitGroup
	for i := range racers {
		t := buckettoken.New()
		t.Counter = firstCounter + uint64(i)
		written[i] = t.Encode()
		wg.Go(func() { errs[i] = store.PutIf(ctx, buckettoken.TokenObject, written[i], old) })
	}

	wg.Wait()
	stored, err := store.Get(ctx, buckettoken.TokenObject, buckettoken.MaxObjectSize)
	if err != nil {
		return old, err
	}

	// The stored token names the winner, which may have seen a conflict if its reply was lost.
	winner := slices.IndexFunc(written, func(data []byte) bool { return bytes.Equal(data, stored.Data) })
	var failure error
	for i, err := range errs {
		switch {
		case err == nil && i != winner:
			return old, fmt.Errorf("more than one of %d concurrent writes succeeded: %w", racers, ErrUnsafeStore)
		case err != nil && !errors.Is(err, bucket.ErrConflict):
			failure = err
		}
	}

	switch {
	case winner >= 0:
		return stored.Version, nil
	case failure == nil || errors.Is(failure, bucket.ErrNoConditions):
		return old, fmt.Errorf("none of %d concurrent writes succeeded: %w", racers, ErrUnsafeStore)
	}

	return old, failure
}
