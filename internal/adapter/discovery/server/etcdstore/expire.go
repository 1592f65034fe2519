package etcdstore

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// pageSize is the maximum number of keys in one read.
const pageSize = 500

// Expire implements server.Store.
func (s *Store) Expire(ctx context.Context, open, idle time.Time) (n int, err error) {
	count := func(gone bool, err error) error {
		if gone {
			n++
		}
		return err
	}

	if !open.IsZero() {
		err = s.forEachKey(ctx, tokenKey(""), func(kv *mvccpb.KeyValue) error { return count(s.expireIncomplete(ctx, kv, open)) })
	}

	if err == nil && !idle.IsZero() {
		err = s.forEachKey(ctx, ownerKey(""), func(kv *mvccpb.KeyValue) error { return count(s.expireIdle(ctx, kv, idle)) })
	}

	if err == nil {
		err = s.sweep(ctx)
	}

	return n, wrap("expire discovery tokens", err)
}

// forEachKey calls the function for every key with the prefix. After an error, it finishes the
// current page and stops.
func (s *Store) forEachKey(ctx context.Context, prefix string, do func(*mvccpb.KeyValue) error) (err error) {
	for from, more := prefix, true; more && err == nil; {
		var list []*mvccpb.KeyValue
		if list, more, err = s.list(ctx, from, prefix); err != nil {
			break
		}
		for _, kv := range list {
			err = errors.Join(err, do(kv))
			from = string(kv.Key) + "\x00"
		}
	}
	return err
}

// list reads one page of the keys with the prefix, starting at the given key.
func (s *Store) list(ctx context.Context, from, prefix string) (kvs []*mvccpb.KeyValue, more bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, err := s.login.get(ctx)
	if err != nil {
		return nil, false, err
	}
	resp, err := client.Get(ctx, from, clientv3.WithRange(clientv3.GetPrefixRangeEnd(prefix)), clientv3.WithLimit(pageSize))
	if err != nil {
		return nil, false, err
	}
	return resp.Kvs, resp.More, nil
}

// expireIncomplete deletes a token if it is incomplete, and was created before the given time. A token
// whose age cannot be read is kept.
func (s *Store) expireIncomplete(ctx context.Context, kv *mvccpb.KeyValue, before time.Time) (gone bool, err error) {
	b, err := parseTokenRecord(string(kv.Value))
	if err != nil || !b.created.Before(before) {
		return false, nil
	}
	return s.expireIf(ctx, strings.TrimPrefix(string(kv.Key), tokenKey("")), func(st state) bool { return !st.Complete() })
}

// expireIdle deletes a token if it is complete, and was last used before the given time. A token
// whose last use cannot be read is kept.
func (s *Store) expireIdle(ctx context.Context, kv *mvccpb.KeyValue, before time.Time) (gone bool, err error) {
	o, err := parseOwner(string(kv.Value))
	if err != nil || !o.used.Before(before) {
		return false, nil
	}
	return s.expireIf(ctx, tokenOf(kv), func(st state) bool { return st.Idle(before) })
}

func (s *Store) expireIf(ctx context.Context, token string, isOld func(state) bool) (gone bool, err error) {
	err = s.retryLocked(ctx, token, func(ctx context.Context) error {
		st, err := s.load(ctx, token)
		if err != nil || !isOld(st) {
			return err
		}
		err = s.drop(ctx, token, st)
		gone = err == nil
		return err
	})

	if errors.Is(err, server.ErrUnknownToken) {
		return gone, nil // deleted by another instance, or by an attempt whose response was lost
	}

	return gone, err
}

// drop deletes a token, and releases its part of the creator's quota.
func (s *Store) drop(ctx context.Context, token string, st state) error {
	c, err := s.charge(ctx, st.owner.by, server.Usage{Tokens: -1, Bytes: -st.owner.charge})
	if err != nil {
		return err
	}
	c.cmps = append(c.cmps, st.ownerUnchanged(token))
	_, err = s.commit(ctx, token, st.Index, c.withOps(
		clientv3.OpDelete(tokenKey(token)),
		clientv3.OpDelete(memberPrefix(token), clientv3.WithPrefix()),
		clientv3.OpDelete(ownerKey(token)),
	))
	return err
}

// Delete implements server.Store.
func (s *Store) Delete(ctx context.Context, token string) error {
	tried := false // an attempt whose response was lost may have deleted the token
	err := s.retryLocked(ctx, token, func(ctx context.Context) error {
		st, err := s.load(ctx, token)
		if tried && errors.Is(err, server.ErrUnknownToken) {
			return nil
		}
		if err == nil {
			err = s.drop(ctx, token, st)
			tried = tried || !errors.Is(err, errConflict)
		}
		return err
	})

	return wrap("delete discovery token", err)
}

// txnOps is the maximum number of operations in one transaction. By default etcd allows 128.
const txnOps = 100

// sweep deletes the owner records of tokens that no longer exist. They are left behind if an older
// version of the service, or an operator with etcdctl, deletes only the token.
func (s *Store) sweep(ctx context.Context) error {
	for from, more := ownerKey(""), true; more; {
		var owners []*mvccpb.KeyValue
		var err error
		if owners, more, err = s.list(ctx, from, ownerKey("")); err != nil {
			return err
		}
		for some := range slices.Chunk(owners, txnOps) {
			if err := s.sweepSome(ctx, some); err != nil {
				return err
			}
			from = string(some[len(some)-1].Key) + "\x00"
		}
	}

	return nil
}

func (s *Store) sweepSome(ctx context.Context, owners []*mvccpb.KeyValue) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, err := s.login.get(ctx)
	if err != nil {
		return err
	}

	var tokens []clientv3.Op
	for _, kv := range owners {
		tokens = append(tokens, clientv3.OpGet(tokenKey(tokenOf(kv)), clientv3.WithCountOnly()))
	}

	resp, err := client.Txn(ctx).Then(tokens...).Commit()
	if err != nil {
		return err
	}

	for i, kv := range owners {
		if resp.Responses[i].GetResponseRange().Count == 0 {
			err = errors.Join(err, s.sweepOne(ctx, kv))
		}
	}

	return err
}

func tokenOf(owner *mvccpb.KeyValue) string {
	return strings.TrimPrefix(string(owner.Key), ownerKey(""))
}

// sweepOne deletes the owner record of a token that does not exist. An unreadable record is kept.
func (s *Store) sweepOne(ctx context.Context, kv *mvccpb.KeyValue) error {
	o, err := parseOwner(string(kv.Value))
	if err != nil {
		return nil
	}

	unlock, err := s.lock(ctx, tokenOf(kv))
	if err != nil {
		return err
	}
	defer unlock()

	c, err := s.charge(ctx, o.by, server.Usage{Tokens: -1, Bytes: -o.charge})
	if err != nil {
		return err
	}

	c.cmps = append(c.cmps, clientv3.Compare(clientv3.ModRevision(string(kv.Key)), "=", kv.ModRevision))
	_, err = s.commit(ctx, tokenOf(kv), 0, c.withOps(clientv3.OpDelete(string(kv.Key))))
	if errors.Is(err, errConflict) {
		return nil // the next sweep checks it again
	}

	return err
}
