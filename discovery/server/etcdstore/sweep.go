package etcdstore

import (
	"context"
	"errors"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/discovery/server"
)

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
