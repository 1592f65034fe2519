package etcdstore

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// state is a token as it was at one revision.
type state struct {
	server.Directory
	record tokenRecord
	owner  owner
	nonces map[string]string // by member ID

	ownerMod int64 // modification revision of the owner, or 0 if there is none
}

// Load implements server.Store.
func (s *Store) Load(ctx context.Context, token string) (server.Directory, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var st state
	err := s.retry(ctx, func(ctx context.Context) (err error) {
		st, err = s.load(ctx, token)
		return err
	})
	if err == nil {
		s.cacheState(token, st)
	}
	return st.Directory, wrap("read discovery token", err)
}

// withState calls f with the cached state of a token, if there is one. The cached state may be
// stale, so if f fails, withState reads the current state and calls f again.
func (s *Store) withState(ctx context.Context, token string, f func(state) error) error {
	if st, cached := s.states.get(token); cached {
		if err := f(st); err == nil {
			return nil
		}
	}
	st, err := s.load(ctx, token)
	if err != nil {
		return err
	}
	return f(st)
}

// maxCachedSize is the largest cluster size for which a token is cached. It limits the memory of
// the cache.
const maxCachedSize = 9

// cacheState caches the state of an incomplete token, which saves a read when its next initial
// member registers.
func (s *Store) cacheState(token string, st state) {
	if !st.Complete() && st.Size <= maxCachedSize {
		s.states.put(token, st)
	}
}

// invalidate removes a token from the cache if its state is older than revision.
func (s *Store) invalidate(token string, revision int64) {
	if st, cached := s.states.get(token); cached && int64(st.Index) < revision {
		s.states.drop(token)
	}
}

func (s *Store) load(ctx context.Context, token string) (state, error) {
	client, err := s.login.get(ctx)
	if err != nil {
		return state{}, err
	}

	resp, err := client.Txn(ctx).Then(
		clientv3.OpGet(tokenKey(token)),
		clientv3.OpGet(memberPrefix(token), clientv3.WithPrefix()),
		clientv3.OpGet(ownerKey(token)),
	).Commit()
	if err != nil {
		return state{}, err
	}

	tokens := resp.Responses[0].GetResponseRange().Kvs
	if len(tokens) == 0 {
		return state{}, server.ErrUnknownToken
	}

	return decodeState(token, tokens[0], resp.Responses[1].GetResponseRange().Kvs, resp.Responses[2].GetResponseRange().Kvs)
}

func decodeState(token string, tokenKV *mvccpb.KeyValue, members, owners []*mvccpb.KeyValue) (st state, err error) {
	if st.record, err = parseTokenRecord(string(tokenKV.Value)); err != nil {
		return st, err
	}

	st.Size = st.record.size
	st.Index = uint64(tokenKV.ModRevision)
	st.Created = uint64(tokenKV.CreateRevision)
	for _, kv := range owners { // at most one
		if st.owner, err = parseOwner(string(kv.Value)); err != nil {
			return st, err
		}
		st.By = st.owner.by
		st.Secret = st.owner.secret
		st.Used = st.owner.used
		st.ownerMod = kv.ModRevision
	}

	st.nonces = map[string]string{}
	for _, kv := range members {
		id := strings.TrimPrefix(string(kv.Key), memberPrefix(token))
		nonce, value, err := cutNonce(string(kv.Value))
		if err != nil {
			return st, err
		}
		st.nonces[id] = nonce
		st.Entries = append(st.Entries, server.Entry{ID: id, Value: value, Index: uint64(kv.CreateRevision)})
	}

	slices.SortFunc(st.Entries, func(a, b server.Entry) int { return cmp.Compare(a.Index, b.Index) })
	return st, nil
}

// index reads only the index of a token.
func (s *Store) index(ctx context.Context, token string) (index uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err = s.retry(ctx, func(ctx context.Context) (err error) {
		index, err = s.readIndex(ctx, token)
		return err
	})
	return index, err
}

func (s *Store) readIndex(ctx context.Context, token string) (uint64, error) {
	client, err := s.login.get(ctx)
	if err != nil {
		return 0, err
	}
	resp, err := client.Get(ctx, tokenKey(token), clientv3.WithKeysOnly())
	switch {
	case err != nil:
		return 0, err
	case len(resp.Kvs) == 0:
		return 0, server.ErrUnknownToken
	}
	return uint64(resp.Kvs[0].ModRevision), nil
}
