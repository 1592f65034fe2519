package etcdstore

import (
	"context"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/discovery/server"
)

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
