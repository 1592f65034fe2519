package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	clientv2 "go.etcd.io/etcd/client/v2"

	"github.com/sttts/elastic-etcd/joiner"
)

// In etcd 2.3, the membership lock is a key with a TTL.

func (c v2Client) readLocks(ctx context.Context, _ int64, _ bool) (read locks, err error) {
	if read.membershipLock, err = c.lockAt(ctx, membershipLockKey); err != nil {
		return read, err
	}
	if read.membershipLock != nil {
		// etcd 2.3 has no leases, but Claim renews a lock only if its Lease is not zero.
		read.membershipLock.Lease = read.membershipLock.Revision
	}
	if read.joinRecord, err = c.lockAt(ctx, joinRecordKey); err == nil {
		read.restartLock, err = c.lockAt(ctx, restartLockKey)
	}
	return read, err
}

func (c v2Client) lockAt(ctx context.Context, key string) (*joiner.Lock, error) {
	res, err := clientv2.NewKeysAPI(c.Client).Get(ctx, key, &clientv2.GetOptions{Quorum: true})
	switch {
	case clientv2.IsKeyNotFound(err):
		return nil, nil
	case err != nil:
		return nil, explainTooLong(key, v2LockError(err))
	}
	i := parseLock([]byte(res.Node.Value))
	i.Revision, i.Left = int64(res.Node.ModifiedIndex), joiner.Duration(res.Node.TTLDuration())
	return i, nil
}

// claim writes two keys one after the other, because etcd 2.3 has no transactions. A crash between the
// writes is harmless, because the host has not changed the membership yet. If the second write fails, claim
// deletes the first key.
func (c v2Client) claim(ctx context.Context, i *joiner.Lock) error {
	keys := clientv2.NewKeysAPI(c.Client)
	value := lockValue(*i)
	options := ifRevision(i.Revision)
	options.TTL = joiner.LockTime
	_, err := keys.Set(ctx, membershipLockKey, value, options)
	switch {
	case err != nil:
		return v2LockError(err)
	case i.Of != nil:
		_, err = keys.Set(ctx, joinRecordKey, value, nil)
	case i.Purpose == joiner.ToStop:
		_, err = keys.Set(ctx, restartLockKey, value, ifRevision(i.RestartLockRevision))
	}

	if err != nil {
		_ = c.release(ctx, *i)
	}

	return v2LockError(err)
}

// ifRevision returns options that let a write succeed only if the key has this revision. Zero matches an
// absent key.
func ifRevision(revision int64) *clientv2.SetOptions {
	if revision == 0 {
		return &clientv2.SetOptions{PrevExist: clientv2.PrevNoExist}
	}
	return &clientv2.SetOptions{PrevIndex: uint64(revision)}
}

// renew writes the same value again with the full TTL. The write is conditional on the old value, which
// identifies the host, so there is no need to compare the index of the key.
func (c v2Client) renew(ctx context.Context, i joiner.Lock) error {
	value := lockValue(i)
	_, err := clientv2.NewKeysAPI(c.Client).Set(ctx, membershipLockKey, value, &clientv2.SetOptions{PrevValue: value, TTL: joiner.LockTime})
	return v2LockError(err)
}

func (c v2Client) release(ctx context.Context, i joiner.Lock) error {
	err := c.deleteIf(ctx, membershipLockKey, clientv2.DeleteOptions{PrevValue: lockValue(i)})
	if err == nil && i.Record {
		err = c.deleteIf(ctx, restartLockKey, clientv2.DeleteOptions{PrevIndex: uint64(i.Revision)})
	}
	return err
}

func (c v2Client) deleteJoinRecord(ctx context.Context, begun joiner.Lock) error {
	return c.deleteIf(ctx, joinRecordKey, clientv2.DeleteOptions{PrevIndex: uint64(begun.Revision)})
}

// deleteIf deletes a key unless it has changed.
func (c v2Client) deleteIf(ctx context.Context, key string, unchanged clientv2.DeleteOptions) error {
	_, err := clientv2.NewKeysAPI(c.Client).Delete(ctx, key, &unchanged)
	if err = v2LockError(err); errors.Is(err, errLockLost) {
		return nil
	}
	return err
}

// explainTooLong explains the error for a value that is too long to receive. There is no workaround, because
// etcd 2.3 cannot return a key without its value.
func explainTooLong(key string, err error) error {
	if errors.As(err, new(*http.MaxBytesError)) {
		return errValueTooLong(key, err)
	}
	return err
}

func v2LockError(err error) error {
	refused, ok := errors.AsType[clientv2.Error](err)
	if !ok {
		return v2Detail(err)
	}
	switch refused.Code {
	case clientv2.ErrorCodeNodeExist, clientv2.ErrorCodeTestFailed, clientv2.ErrorCodeKeyNotFound:
		return errLockLost
	case clientv2.ErrorCodeUnauthorized:
		return fmt.Errorf("%w: %w", errLockUnusable, err)
	}
	return v2Detail(err)
}
