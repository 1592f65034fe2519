package etcdapi

import (
	"context"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
	"github.com/sttts/elastic-etcd/joiner"
)

// This file reads the keys of applications, which may be numerous and large. Each read therefore has a
// limit, and returns more = true if it has left something out.

// maxLeaseAnswer is the limit in bytes for the keys of one lease.
const maxLeaseAnswer = 16 << 10

// KeyNames returns up to limit keys with a prefix, in sorted order.
func (a *API) KeyNames(ctx context.Context, cluster joiner.ID, prefix string, limit int) (names []string, more bool, err error) {
	res, more, err := a.firstKeys(ctx, cluster, prefix, limit, true)
	for _, kv := range res.GetKvs() {
		names = append(names, string(kv.Key))
	}
	return names, more, err
}

// KeyValues returns up to limit keys with a prefix, and their values.
func (a *API) KeyValues(ctx context.Context, cluster joiner.ID, prefix string, limit int) (values map[string][]byte, more bool, err error) {
	res, more, err := a.firstKeys(ctx, cluster, prefix, limit, false)
	values = map[string][]byte{}
	for _, kv := range res.GetKvs() {
		values[string(kv.Key)] = kv.Value
	}
	return values, more, err
}

func (a *API) firstKeys(ctx context.Context, cluster joiner.ID, prefix string, limit int, keysOnly bool) (res *pb.RangeResponse, more bool, err error) {
	err = a.withV3(ctx, cluster, func(ctx context.Context, c v3Client) (err error) {
		res, err = c.keys.Range(ctx, &pb.RangeRequest{
			Key: []byte(prefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix)), Limit: int64(limit), KeysOnly: keysOnly, Serializable: true,
		})
		return err
	})
	if status.Code(err) == codes.ResourceExhausted {
		return nil, true, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("read the keys below %.80q: %w", prefix, err)
	}
	return res, res.More, nil
}

// LeasedKeyNames returns the keys that are attached to leases. It reads at most limit leases. It skips a
// lease that has hundreds of keys. Its cost does not depend on the number of keys without a lease.
func (a *API) LeasedKeyNames(ctx context.Context, cluster joiner.ID, limit int) (names []string, more bool, err error) {
	var all *pb.LeaseLeasesResponse
	err = a.withV3(ctx, cluster, func(ctx context.Context, c v3Client) (err error) {
		all, err = c.leases.LeaseLeases(ctx, &pb.LeaseLeasesRequest{})
		return err
	})
	if status.Code(err) == codes.ResourceExhausted {
		return nil, true, nil
	}
	if err != nil {
		return nil, false, fmt.Errorf("list the leases: %w", err)
	}
	for _, lease := range all.Leases[:min(limit, len(all.Leases))] {
		err := a.withV3(ctx, cluster, func(ctx context.Context, c v3Client) error {
			res, err := c.leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease.ID, Keys: true}, grpc.MaxCallRecvMsgSize(maxLeaseAnswer))
			for _, key := range res.GetKeys() {
				names = append(names, string(key))
			}
			return err
		})
		if err != nil && status.Code(err) != codes.ResourceExhausted {
			return names, true, fmt.Errorf("read the keys of lease %x: %w", lease.ID, err)
		}
	}
	return names, len(all.Leases) > limit, nil
}

// AuthIsOn reports whether clients must log in. If it returns an error, it also returns true.
func (a *API) AuthIsOn(ctx context.Context, cluster joiner.ID) (on bool, err error) {
	err = a.withV3(ctx, cluster, func(ctx context.Context, c v3Client) (err error) {
		const mayRun34 = true // as during an upgrade
		on, err = etcdconn.AuthIsOn(ctx, c.auth, mayRun34)
		return err
	})
	return on || err != nil, err
}
