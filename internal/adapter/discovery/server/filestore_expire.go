package server

import (
	"context"
	"time"

	"go.etcd.io/bbolt"
)

// expireBatch limits the number of tokens that one transaction deletes, because other writers have
// to wait for it.
const expireBatch = 100

// Expire implements Store.
func (f *FileStore) Expire(ctx context.Context, open, idle time.Time) (n int, err error) {
	isOld := func(b *bbolt.Bucket) (bool, error) { return isExpired(b, open, idle) }
	old, err := f.listExpired(isOld)
	for len(old) > 0 && err == nil && ctx.Err() == nil {
		batch := old[:min(len(old), expireBatch)]
		old = old[len(batch):]
		var dropped int
		err = f.commits.write(func(tx *bbolt.Tx) (err error) {
			dropped, err = f.dropAll(tx, batch, isOld)
			return err
		})
		for _, token := range batch {
			f.changes.Notify(token)
		}
		if err == nil { // otherwise the transaction was rolled back
			n += dropped
		}
	}

	return n, wrap("expire discovery tokens", err)
}

// listExpired lists the tokens that have expired.
func (f *FileStore) listExpired(isOld func(*bbolt.Bucket) (bool, error)) (old []string, err error) {
	err = f.commits.view(func(tx *bbolt.Tx) error {
		root := tx.Bucket([]byte(rootBucket))
		return root.ForEachBucket(func(token []byte) error {
			gone, err := isOld(root.Bucket(token))
			if gone {
				old = append(old, string(token))
			}
			return err
		})
	})
	return old, err
}

// isExpired reports whether a token has expired. A token whose age cannot be read is kept.
func isExpired(b *bbolt.Bucket, open, idle time.Time) (bool, error) {
	born, err := time.Parse(time.RFC3339, string(b.Get([]byte(createdKey))))
	isOld, isUnused := err == nil && born.Before(open), lastUse(b).Before(idle)
	if !isOld && !isUnused {
		return false, nil
	}
	dir, err := load(b)
	abandoned := isOld && !dir.Complete()
	return abandoned || dir.Idle(idle), err
}

// dropAll deletes the given tokens. It checks each one again, because a member may have registered
// since they were listed.
func (f *FileStore) dropAll(tx *bbolt.Tx, tokens []string, isOld func(*bbolt.Bucket) (bool, error)) (n int, err error) {
	root := tx.Bucket([]byte(rootBucket))
	for _, token := range tokens {
		b := root.Bucket([]byte(token))
		if b == nil {
			continue // deleted in the meantime
		}
		gone, err := isOld(b)
		if err == nil && gone {
			err = f.drop(tx, token)
			n++
		}
		if err != nil {
			return 0, err
		}
	}

	return n, nil
}

// drop deletes a token, and releases its part of the creator's quota.
func (f *FileStore) drop(tx *bbolt.Tx, token string) error {
	root := tx.Bucket([]byte(rootBucket))
	dir, err := load(root.Bucket([]byte(token)))
	if err != nil {
		return err
	}
	if err := f.charge(tx, dir.By, Usage{-1, -dir.Charge()}); err != nil {
		return err
	}
	return root.DeleteBucket([]byte(token))
}

// Delete implements Store.
func (f *FileStore) Delete(_ context.Context, token string) error {
	err := f.commits.write(func(tx *bbolt.Tx) error {
		if _, err := tokenBucket(tx, token); err != nil {
			return err
		}
		return f.drop(tx, token)
	})
	if err == nil {
		f.changes.Notify(token)
	}
	return wrap("delete discovery token", err)
}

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
