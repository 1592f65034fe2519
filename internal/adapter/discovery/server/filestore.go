package server

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"time"

	"go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server/internal/wake"
)

// The file has a root bucket, named after the format version, which contains one bucket per token.
// The sequence number of a token's bucket is the token's index. In that bucket, each member ID maps
// to an encoded entry. All other keys start with an underscore, so they cannot collide with a
// member ID.
const (
	rootBucket = "discovery-v1"
	sizeKey    = "_size"    // encoded entry: index and size of the token
	createdKey = "_created" // wall clock, RFC 3339, for expiry
	byKey      = "_by"      // address that created the token
	usedKey    = "_used"    // day of the last use
	secretKey  = "_secret"  // hash of the admin secret
)

// FileStore is a Store in a bbolt file. Only one process can use the file at a time.
type FileStore struct {
	db      *bbolt.DB
	limit   int64 // in bytes, 0 = no limit
	quota   Quota
	commits *committer
	changes wake.Tokens
}

// Bound sets the size limit of the store, in bytes. Once it is reached, the store accepts only the
// initial members of existing tokens. 0 means no limit. Call Bound before any other method.
func (f *FileStore) Bound(limit int64) { f.limit = limit }

// Allot sets the quota for the tokens of one address. Call it after Bound, and before any other
// method.
func (f *FileStore) Allot(q Quota) { f.quota = q.Of(f.limit) }

// checkSpace returns ErrNoRoom if the pages in use have reached the size limit.
func (f *FileStore) checkSpace(tx *bbolt.Tx) error {
	if f.limit > 0 && f.usedBytes(tx) >= f.limit {
		return ErrNoRoom
	}
	return nil
}

func (f *FileStore) usedBytes(tx *bbolt.Tx) int64 { return tx.Size() - int64(f.db.Stats().FreeAlloc) }

// Close waits for running transactions, and closes the file.
func (f *FileStore) Close() error { return f.db.Close() }

// Create implements Store.
func (f *FileStore) Create(_ context.Context, token string, n NewToken) error {
	err := f.commits.write(func(tx *bbolt.Tx) error {
		if err := f.checkSpace(tx); err != nil {
			return err
		}
		if tx.Bucket([]byte(rootBucket)).Bucket([]byte(token)) != nil {
			return ErrExists
		}
		if err := f.charge(tx, n.By, Usage{1, Directory{Size: n.Size}.Charge()}); err != nil {
			return err
		}
		return create(tx, token, n)
	})

	return wrap("create discovery token", err)
}

func create(tx *bbolt.Tx, token string, n NewToken) error {
	b, err := tx.Bucket([]byte(rootBucket)).CreateBucket([]byte(token))
	if err != nil {
		return err
	}

	index, err := b.NextSequence()
	if err != nil {
		return err
	}

	now := time.Now()
	for key, value := range map[string][]byte{
		createdKey: []byte(now.UTC().Format(time.RFC3339)),
		byKey:      []byte(n.By),
		secretKey:  n.Secret,
		sizeKey:    encode(index, strconv.Itoa(n.Size)),
	} {
		if err := b.Put([]byte(key), value); err != nil {
			return err
		}
	}

	return touch(b, now)
}

// Load implements Store.
func (f *FileStore) Load(_ context.Context, token string) (dir Directory, err error) {
	err = f.commits.view(func(tx *bbolt.Tx) error {
		b, err := tokenBucket(tx, token)
		if err != nil {
			return err
		}
		dir, err = load(b)
		return err
	})
	return dir, wrap("read discovery token", err)
}

// Register implements Store.
func (f *FileStore) Register(_ context.Context, token, id, value string, limit int) (e Entry, index uint64, err error) {
	err = f.commits.write(func(tx *bbolt.Tx) error {
		b, err := tokenBucket(tx, token)
		if err != nil {
			return err
		}
		e, index, err = f.register(tx, b, Entry{ID: id, Value: value}, limit)
		return err
	})
	if err == nil {
		f.changes.Notify(token)
	}
	return e, index, wrap("register member", err)
}

func (f *FileStore) register(tx *bbolt.Tx, b *bbolt.Bucket, e Entry, limit int) (Entry, uint64, error) {
	if old := b.Get([]byte(e.ID)); old != nil {
		e, err := decode(e.ID, old)
		if err != nil {
			return Entry{}, 0, err
		}
		return e, b.Sequence(), ErrExists
	}

	dir, err := load(b)
	if err != nil {
		return Entry{}, 0, err
	}

	if err := f.admit(tx, dir, e, limit); err != nil {
		return Entry{}, dir.Index, err
	}

	index, err := b.NextSequence()
	if err != nil {
		return Entry{}, 0, err
	}

	e.Index = index
	if err := b.Put([]byte(e.ID), encode(index, e.Value)); err != nil {
		return Entry{}, 0, err
	}

	return e, index, touch(b, time.Now())
}

// admit returns an error if the entry must be rejected. Otherwise it charges the entry's size to
// the creator of the token. Neither the size limit nor the quota applies to initial members.
func (f *FileStore) admit(tx *bbolt.Tx, dir Directory, e Entry, limit int) error {
	if err := dir.Admit(e.Value, limit); err != nil || !dir.Complete() {
		return err
	}
	if err := f.checkSpace(tx); err != nil {
		return err
	}
	return f.charge(tx, dir.By, Usage{Bytes: dir.Grows(e)})
}

// Remove implements Store.
func (f *FileStore) Remove(_ context.Context, token, id string) (e Entry, index uint64, err error) {
	err = f.commits.write(func(tx *bbolt.Tx) error {
		b, err := tokenBucket(tx, token)
		if err != nil {
			return err
		}
		e, index, err = f.remove(tx, b, id)
		return err
	})
	if err == nil {
		f.changes.Notify(token)
	}
	return e, index, wrap("remove member", err)
}

func (f *FileStore) remove(tx *bbolt.Tx, b *bbolt.Bucket, id string) (Entry, uint64, error) {
	dir, err := load(b)
	if err != nil {
		return Entry{}, 0, err
	}

	e, err := dir.Removable(id)
	if err != nil {
		return Entry{}, dir.Index, err
	}

	if err := f.charge(tx, dir.By, Usage{Bytes: dir.Shrinks(e)}); err != nil {
		return Entry{}, 0, err
	}

	index, err := b.NextSequence()
	if err != nil {
		return Entry{}, 0, err
	}

	return e, index, b.Delete([]byte(id))
}

// Wait implements Store. It subscribes before it reads, so that no change is missed.
func (f *FileStore) Wait(ctx context.Context, token string, after uint64) error {
	changed, stop := f.changes.Subscribe(token)
	defer stop()
	for {
		index, err := f.index(token)
		if err != nil || index > after {
			return wrap("wait for discovery token", err)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (f *FileStore) index(token string) (index uint64, err error) {
	err = f.commits.view(func(tx *bbolt.Tx) error {
		b, err := tokenBucket(tx, token)
		if err == nil {
			index = b.Sequence()
		}
		return err
	})
	return index, err
}

func tokenBucket(tx *bbolt.Tx, token string) (*bbolt.Bucket, error) {
	b := tx.Bucket([]byte(rootBucket)).Bucket([]byte(token))
	if b == nil {
		return nil, ErrUnknownToken
	}
	return b, nil
}

func load(b *bbolt.Bucket) (Directory, error) {
	size, err := decode(sizeKey, b.Get([]byte(sizeKey)))
	if err != nil {
		return Directory{}, err
	}

	dir := Directory{Index: b.Sequence(), Created: size.Index, By: string(b.Get([]byte(byKey))), Secret: slices.Clone(b.Get([]byte(secretKey))), Used: lastUse(b)}
	if dir.Size, err = strconv.Atoi(size.Value); err != nil {
		return Directory{}, fmt.Errorf("size of the token: %w", err)
	}

	err = b.ForEach(func(k, v []byte) error {
		if k[0] == '_' {
			return nil
		}
		e, err := decode(string(k), v)
		dir.Entries = append(dir.Entries, e)
		return err
	})

	slices.SortFunc(dir.Entries, func(a, b Entry) int { return cmp.Compare(a.Index, b.Index) })
	return dir, err
}

// encode returns the index, as 8 big-endian bytes, followed by the value.
func encode(index uint64, value string) []byte {
	return append(binary.BigEndian.AppendUint64(nil, index), value...)
}

func decode(id string, b []byte) (Entry, error) {
	if len(b) < 8 {
		return Entry{}, fmt.Errorf("damaged entry %q: %d bytes", id, len(b))
	}
	return Entry{ID: id, Value: string(b[8:]), Index: binary.BigEndian.Uint64(b)}, nil
}

func wrap(operation string, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		err = fmt.Errorf("%w: %w", ErrNoSpace, err)
	}
	return fmt.Errorf("%s: %w", operation, err)
}
