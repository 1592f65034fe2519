package etcdstore

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// Touch implements server.Store. It does not write the token's key, so the index stays
// the same.
func (s *Store) Touch(ctx context.Context, token string, at time.Time) error {
	err := s.retryLocked(ctx, token, func(ctx context.Context) error {
		st, err := s.load(ctx, token)
		if err != nil || st.owner.used.Equal(server.UseDay(at)) {
			return err
		}
		o := st.owner
		o.used = server.UseDay(at)
		_, err = s.commit(ctx, token, st.Index, change{cmps: []clientv3.Cmp{st.ownerUnchanged(token)}, ops: []clientv3.Op{o.put(token)}})
		return err
	})
	return wrap("record the use of a token", err)
}

// aliveKey stores the uptime of the service, as a server.Span.
const aliveKey = root + "alive"

// Alive implements server.Store. If two instances write simultaneously, the last write wins.
func (s *Store) Alive(ctx context.Context, now time.Time) (since time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err = s.retry(ctx, func(ctx context.Context) error {
		span, err := s.readUptime(ctx)
		if err != nil {
			return err
		}
		span = span.Extend(now)
		since = span.Since
		client, err := s.login.get(ctx)
		if err == nil {
			_, err = client.Put(ctx, aliveKey, span.String())
		}
		return err
	})

	return since, wrap("record the uptime of the service", err)
}

func (s *Store) readUptime(ctx context.Context) (server.Span, error) {
	client, err := s.login.get(ctx)
	if err != nil {
		return server.Span{}, err
	}
	resp, err := client.Get(ctx, aliveKey)
	if err != nil || len(resp.Kvs) == 0 {
		return server.Span{}, err
	}
	return server.ParseSpan(string(resp.Kvs[0].Value))
}

// ownerUnchanged returns the comparison that the token's owner record has not changed since st was
// read.
func (st state) ownerUnchanged(token string) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(ownerKey(token)), "=", st.ownerMod)
}
