package server

import (
	"context"
	"strconv"

	"go.etcd.io/bbolt"
)

// Totals implements Store. It skips unreadable tokens.
func (f *FileStore) Totals(ctx context.Context) (t Totals, err error) {
	err = f.db.View(func(tx *bbolt.Tx) error {
		t.Bytes, t.Limit = f.usedBytes(tx), f.limit
		root := tx.Bucket([]byte(rootBucket))
		return root.ForEachBucket(func(token []byte) error {
			b := root.Bucket(token)
			if size, ok := readSize(b); ok {
				t.Count(size, countRegistrations(b))
			}
			return ctx.Err()
		})
	})
	return t, wrap("count discovery tokens", err)
}

func readSize(b *bbolt.Bucket) (n int, ok bool) {
	size, err := decode(sizeKey, b.Get([]byte(sizeKey)))
	if err == nil {
		n, err = strconv.Atoi(size.Value)
	}
	return n, err == nil
}

// countRegistrations returns the number of registrations in a token's bucket.
func countRegistrations(b *bbolt.Bucket) (n int) {
	_ = b.ForEach(func(k, _ []byte) error { // never fails
		if k[0] != '_' {
			n++
		}
		return nil
	})
	return n
}
