package server

import (
	"context"
	"time"

	"go.etcd.io/bbolt"
)

// The bucket for the service's own data, and the only key in it, which stores a Span.
const (
	serviceBucket = "discovery-v1-service"
	aliveKey      = "alive"
)

// Touch implements Store.
func (f *FileStore) Touch(_ context.Context, token string, at time.Time) error {
	err := f.commits.write(func(tx *bbolt.Tx) error {
		b, err := tokenBucket(tx, token)
		if err != nil {
			return err
		}
		return touch(b, at)
	})
	return wrap("record the use of a token", err)
}

func touch(b *bbolt.Bucket, at time.Time) error {
	day := UseDay(at).Format(time.DateOnly)
	if string(b.Get([]byte(usedKey))) == day {
		return nil
	}
	return b.Put([]byte(usedKey), []byte(day))
}

// lastUse returns the day on which the token was last used, or the zero time if that is unknown.
func lastUse(b *bbolt.Bucket) time.Time {
	day, _ := time.Parse(time.DateOnly, string(b.Get([]byte(usedKey))))
	return day
}

// Alive implements Store.
func (f *FileStore) Alive(_ context.Context, now time.Time) (since time.Time, err error) {
	err = f.commits.write(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte(serviceBucket))
		if err != nil {
			return err
		}
		span, err := ParseSpan(string(b.Get([]byte(aliveKey))))
		if err != nil {
			return err
		}
		span = span.Extend(now)
		since = span.Since
		return b.Put([]byte(aliveKey), []byte(span.String()))
	})
	return since, wrap("record the uptime of the service", err)
}
