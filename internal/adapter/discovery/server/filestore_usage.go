package server

import (
	"context"
	"encoding/binary"
	"errors"
	"strconv"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// creatorsBucket maps an address to the Usage of its tokens, encoded as two 8-byte numbers. It is
// recomputed at every start, because an older version may have written to the file without updating
// it.
const creatorsBucket = "discovery-v1-creators"

// charge adds change to the usage of an address. If that would exceed the quota, it returns
// ErrQuota and changes nothing.
func (f *FileStore) charge(tx *bbolt.Tx, by string, change Usage) error {
	if by == "" || change == (Usage{}) {
		return nil
	}
	b := tx.Bucket([]byte(creatorsBucket))
	current := decodeUsage(b.Get([]byte(by)))
	if !f.quota.Admits(current, change) {
		return ErrQuota
	}
	return putUsage(b, by, current.Plus(change))
}

func putUsage(b *bbolt.Bucket, by string, u Usage) error {
	if u.Tokens == 0 {
		return b.Delete([]byte(by))
	}
	return b.Put([]byte(by), encodeUsage(u))
}

func encodeUsage(u Usage) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(u.Tokens)), uint64(u.Bytes))
}

func decodeUsage(b []byte) Usage {
	if len(b) != 16 {
		return Usage{}
	}
	return Usage{int(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[8:]))}
}

// recount recomputes the usage of all addresses.
func recount(tx *bbolt.Tx) error {
	if err := tx.DeleteBucket([]byte(creatorsBucket)); err != nil && !errors.Is(err, bolterrors.ErrBucketNotFound) {
		return err
	}

	b, err := tx.CreateBucket([]byte(creatorsBucket))
	if err != nil {
		return err
	}

	all, err := usages(tx.Bucket([]byte(rootBucket)))
	if err != nil {
		return err
	}

	for by, u := range all {
		if err := putUsage(b, by, u); err != nil {
			return err
		}
	}

	return nil
}

// usages returns the usage per address. It skips unreadable tokens, so that such a token causes
// errors only for its own hosts.
func usages(root *bbolt.Bucket) (map[string]Usage, error) {
	all := map[string]Usage{}
	err := root.ForEachBucket(func(token []byte) error {
		if dir, err := load(root.Bucket(token)); err == nil && dir.By != "" {
			all[dir.By] = all[dir.By].Plus(Usage{1, dir.Charge()})
		}
		return nil
	})
	return all, err
}

// Totals implements Store. It skips unreadable tokens.
func (f *FileStore) Totals(ctx context.Context) (t Totals, err error) {
	err = f.db.View(func(tx *bbolt.Tx) error {
		t.Bytes = f.usedBytes(tx)
		t.Limit = f.limit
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
