package etcdstore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// addressUsage is the part of its quota that one address has used. It is stored in
// PREFIX/creators/ADDRESS.
type addressUsage struct {
	by   string
	mod  int64 // modification revision of the key, or 0 if it does not exist
	used server.Usage
}

func creatorKey(by string) string { return root + "creators/" + by }

func (s *Store) readUsage(ctx context.Context, by string) (addressUsage, error) {
	u := addressUsage{by: by}
	client, err := s.login.get(ctx)
	if err != nil {
		return u, err
	}
	resp, err := client.Get(ctx, creatorKey(by))
	if err != nil || len(resp.Kvs) == 0 {
		return u, err
	}
	u.mod = resp.Kvs[0].ModRevision
	_, err = fmt.Sscanf(string(resp.Kvs[0].Value), "%d %d", &u.used.Tokens, &u.used.Bytes)
	return u, wrap("damaged usage record of an address", err)
}

// change returns the change that writes the usage, provided that nobody else has written it since
// it was read.
func (u addressUsage) change() change {
	key := creatorKey(u.by)
	op := clientv3.OpPut(key, fmt.Sprintf("%d %d", u.used.Tokens, u.used.Bytes))
	if u.used.Tokens == 0 {
		op = clientv3.OpDelete(key)
	}
	return change{cmps: []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(key), "=", u.mod)}, ops: []clientv3.Op{op}}
}

// charge returns a change that adds delta to the usage of an address, or ErrQuota if that would
// exceed the quota.
func (s *Store) charge(ctx context.Context, by string, delta server.Usage) (change, error) {
	if by == "" || delta == (server.Usage{}) {
		return change{}, nil
	}

	u, known := s.usages.get(by)
	if known && s.admits(u, delta) {
		return change{by: by, usageDelta: delta}, nil
	}

	u, err := s.readUsage(ctx, by) // never reject a request because of a cached value
	if err != nil {
		return change{}, err
	}

	s.usages.put(by, u)
	if !s.admits(u, delta) {
		return change{}, server.ErrQuota
	}

	return change{by: by, usageDelta: delta}, nil
}

func (s *Store) admits(u addressUsage, delta server.Usage) bool {
	return s.quota.Of(s.space.effectiveLimit()).Admits(u.used, delta)
}

// partForAddress merges the changes that are charged to one address into one part. A change that
// would exceed the quota according to the cached usage fails with errConflict, so that its caller
// checks the quota again.
func (s *Store) partForAddress(by string, writes []write) (p part) {
	u, known := s.usages.get(by)
	for _, w := range writes {
		if !known || !s.admits(u, w.usageDelta) {
			w.result <- result{err: errConflict}
			continue
		}
		u.used = u.used.Plus(w.usageDelta)
		p.cmps = append(p.cmps, w.cmps...)
		p.ops = append(p.ops, w.ops...)
		p.writes = append(p.writes, w)
	}

	c := u.change()
	p.cmps = append(p.cmps, c.cmps...)
	p.ops = append(p.ops, c.ops...)
	p.usage = u
	return p
}

// cacheUsage caches the usage that a part has written, or drops it from the cache if the part
// failed.
func (s *Store) cacheUsage(p part, r result) {
	u := p.usage
	switch {
	case u.by == "":
	case r.err != nil:
		s.usages.drop(u.by)
	default:
		u.mod = r.revision
		if u.used.Tokens == 0 {
			u.mod = 0 // deleted
		}
		s.usages.put(u.by, u)
	}
}

// Totals implements server.Store. It skips unreadable tokens.
func (s *Store) Totals(ctx context.Context) (t server.Totals, err error) {
	t.Bytes, t.Limit = s.space.size(ctx)
	for from, more := tokenKey(""), true; more && err == nil; {
		var list []*mvccpb.KeyValue
		if list, more, err = s.list(ctx, from, tokenKey("")); err != nil {
			break
		}
		for some := range slices.Chunk(list, txnOps) {
			if err = s.count(ctx, &t, some); err != nil {
				break
			}
			from = string(some[len(some)-1].Key) + "\x00"
		}
	}

	return t, wrap("count discovery tokens", err)
}

// count adds the given tokens to t. It reads only the number of their registrations.
func (s *Store) count(ctx context.Context, t *server.Totals, tokens []*mvccpb.KeyValue) error {
	client, err := s.login.get(ctx)
	if err != nil {
		return err
	}

	var members []clientv3.Op
	for _, kv := range tokens {
		token := strings.TrimPrefix(string(kv.Key), tokenKey(""))
		members = append(members, clientv3.OpGet(memberPrefix(token), clientv3.WithPrefix(), clientv3.WithCountOnly()))
	}

	resp, err := client.Txn(ctx).Then(members...).Commit()
	if err != nil {
		return err
	}

	for i, kv := range tokens {
		if b, err := parseTokenRecord(string(kv.Value)); err == nil {
			t.Count(b.size, int(resp.Responses[i].GetResponseRange().Count))
		}
	}

	return nil
}
