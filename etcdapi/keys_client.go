package etcdapi

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/joiner"
)

// KV returns a client of one member that has a quorum, in a cluster with the v3 API that an earlier Look has found. The client
// logs in if necessary, but has no time limit and does not retry. After a failure, call KV again.
func (a *API) KV(ctx context.Context, cluster joiner.ID) (pb.KVClient, error) {
	at, err := a.router.quorumMember(ctx, cluster)
	if err != nil {
		return nil, err
	}
	c, err := a.conns.grpc.get(at.url)
	return c.keys, err
}
