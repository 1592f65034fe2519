package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	clientv2 "go.etcd.io/etcd/client/v2"

	"github.com/sttts/elastic-etcd/joiner"
)

// In etcd 2.3 the intent is a key with a time to live.

func (c v2Client) intent(ctx context.Context, _ int64, _ bool) (read intents, err error) {
	if read.intent, err = c.intentAt(ctx, intentKey); err != nil {
		return read, err
	}
	if read.intent != nil {
		read.intent.Lease = read.intent.Revision
	}
	if read.begun, err = c.intentAt(ctx, begunKey); err == nil {
		read.hold, err = c.intentAt(ctx, holdKey)
	}
	return read, err
}

func (c v2Client) intentAt(ctx context.Context, key string) (*joiner.Intent, error) {
	res, err := clientv2.NewKeysAPI(c.Client).Get(ctx, key, &clientv2.GetOptions{Quorum: true})
	switch {
	case clientv2.IsKeyNotFound(err):
		return nil, nil
	case err != nil:
		return nil, orTooLong(key, v2Intent(err))
	}
	i := parseIntent([]byte(res.Node.Value))
	i.Revision, i.Left = int64(res.Node.ModifiedIndex), joiner.Duration(res.Node.TTLDuration())
	return i, nil
}

// claim writes two keys, because etcd 2.3 has no transactions. If the host dies in
// between, it has not changed the membership yet. If the second write fails, claim
// deletes the first key.
func (c v2Client) claim(ctx context.Context, i *joiner.Intent) error {
	keys, value := clientv2.NewKeysAPI(c.Client), intentValue(*i)
	options := replacing(i.Revision)
	options.TTL = joiner.IntentTime
	_, err := keys.Set(ctx, intentKey, value, options)
	switch {
	case err != nil:
		return v2Intent(err)
	case i.Of != nil:
		_, err = keys.Set(ctx, begunKey, value, nil)
	case i.Purpose == joiner.ToStop:
		_, err = keys.Set(ctx, holdKey, value, replacing(i.HoldRevision))
	}
	if err != nil {
		_ = c.release(ctx, *i)
	}
	return v2Intent(err)
}

// replacing lets a write succeed only if the key has this revision. Zero matches an absent key.
func replacing(revision int64) *clientv2.SetOptions {
	if revision == 0 {
		return &clientv2.SetOptions{PrevExist: clientv2.PrevNoExist}
	}
	return &clientv2.SetOptions{PrevIndex: uint64(revision)}
}

// renew writes the same value again with the full time to live. The value names the
// host, so the index of the key is not needed.
func (c v2Client) renew(ctx context.Context, i joiner.Intent) error {
	value := intentValue(i)
	_, err := clientv2.NewKeysAPI(c.Client).Set(ctx, intentKey, value, &clientv2.SetOptions{PrevValue: value, TTL: joiner.IntentTime})
	return v2Intent(err)
}

func (c v2Client) release(ctx context.Context, i joiner.Intent) error {
	err := c.deleteIf(ctx, intentKey, clientv2.DeleteOptions{PrevValue: intentValue(i)})
	if err == nil && i.Record {
		err = c.deleteIf(ctx, holdKey, clientv2.DeleteOptions{PrevIndex: uint64(i.Revision)})
	}
	return err
}

func (c v2Client) forget(ctx context.Context, begun joiner.Intent) error {
	return c.deleteIf(ctx, begunKey, clientv2.DeleteOptions{PrevIndex: uint64(begun.Revision)})
}

// deleteIf deletes a key unless it has changed.
func (c v2Client) deleteIf(ctx context.Context, key string, unchanged clientv2.DeleteOptions) error {
	_, err := clientv2.NewKeysAPI(c.Client).Delete(ctx, key, &unchanged)
	if err = v2Intent(err); errors.Is(err, errIntentLost) {
		return nil
	}
	return err
}

// orTooLong detects a value that is too long to receive. etcd 2.3 cannot return a key
// without its value.
func orTooLong(key string, err error) error {
	if errors.As(err, new(*http.MaxBytesError)) {
		return deleteIt(key, err)
	}
	return err
}

func v2Intent(err error) error {
	var refused clientv2.Error
	if !errors.As(err, &refused) {
		return v2Detail(err)
	}
	switch refused.Code {
	case clientv2.ErrorCodeNodeExist, clientv2.ErrorCodeTestFailed, clientv2.ErrorCodeKeyNotFound:
		return errIntentLost
	case clientv2.ErrorCodeUnauthorized:
		return fmt.Errorf("%w: %w", errForbidden, err)
	}
	return v2Detail(err)
}
