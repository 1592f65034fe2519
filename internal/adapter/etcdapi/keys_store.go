package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/joiner"
)

// Key is a key of a cluster with its value.
type Key struct {
	Name  string
	Value []byte
	// Revision is the revision of the key's last change, or 0 if the key does not exist.
	Revision int64
	// Lease is 0 for a key that does not expire.
	Lease int64
}

// ErrLeaseGone means that a lease has expired, or was revoked.
var ErrLeaseGone = errors.New("the lease has expired or was revoked")

// Store reads and writes the keys of elastic-etcd in a cluster, through any member that has a quorum. Reads
// are linearizable, and add no entry to the raft log. A failed request is retried once, with another member
// if one answers, so a write may be applied twice. The methods may be called concurrently.
type Store interface {
	// Get returns a key. If the key does not exist, its Revision is 0.
	Get(ctx context.Context, name string) (Key, error)
	// List returns the keys with a prefix, a few hundred at most.
	List(ctx context.Context, prefix string) ([]Key, error)
	// Put writes a key unconditionally.
	Put(ctx context.Context, k Key) error
	// PutIf writes a key if it still has k.Revision, and returns its new revision. Otherwise it returns 0.
	PutIf(ctx context.Context, k Key) (revision int64, err error)
	Delete(ctx context.Context, name string) error
	Grant(ctx context.Context, ttl time.Duration) (lease int64, err error)
	KeepAlive(ctx context.Context, lease int64) error
	// Revoke revokes a lease, which deletes its keys.
	Revoke(ctx context.Context, lease int64) error
}

// Store returns a Store for a cluster that an earlier Look has found.
func (a *API) Store(cluster joiner.ID) Store {
	return &store{conns: a.conns, router: a.router, cluster: cluster}
}

type store struct {
	conns    *conns
	router   *router
	cluster  joiner.ID
	fallback atomic.Pointer[answer] // the member to use after a request to another one has failed
}

// do sends a request to the leader or, after an earlier failure, to the member that was used instead. If
// the request fails, it is retried once.
func (s *store) do(ctx context.Context, what string, request func(context.Context, v3Client) error) error {
	at, err := s.server(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}

	err = s.try(ctx, at, s.conns.timeout(), request)
	if retryMayHelp := err != nil && !errors.Is(err, ErrLeaseGone) && ctx.Err() == nil; retryMayHelp {
		if other, findErr := s.router.quorumMember(ctx, s.cluster, at.member); findErr == nil {
			s.fallback.Store(&other)
			err = s.try(ctx, other, changeTimeout, request)
		}
	}

	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}

	return nil
}

func (s *store) server(ctx context.Context) (answer, error) {
	if at := s.fallback.Load(); at != nil {
		return *at, nil
	}
	return s.router.preferredServer(ctx, s.cluster)
}

func (s *store) try(ctx context.Context, at answer, limit time.Duration, request func(context.Context, v3Client) error) error {
	if at.api != "v3" {
		return errors.New("this is not supported with etcd 2")
	}

	ctx, cancel := withTimeout(ctx, limit)
	defer cancel()
	c, err := s.conns.grpc.get(at.url)
	if err != nil {
		return err
	}

	err = request(ctx, c)
	if isEtcdError(err, rpctypes.ErrGRPCLeaseNotFound) || errors.Is(err, errLockLost) {
		return ErrLeaseGone
	}

	return cause(ctx, err)
}

func (s *store) Get(ctx context.Context, name string) (Key, error) {
	keys, err := s.read(ctx, name, "")
	if len(keys) == 0 {
		return Key{Name: name}, err
	}
	return keys[0], err
}

func (s *store) List(ctx context.Context, prefix string) ([]Key, error) {
	return s.read(ctx, prefix, clientv3.GetPrefixRangeEnd(prefix))
}

func (s *store) read(ctx context.Context, from, end string) (keys []Key, err error) {
	err = s.do(ctx, "read the key "+from, func(ctx context.Context, c v3Client) error {
		res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(from), RangeEnd: []byte(end), Limit: 4 * maxMembers})
		for _, kv := range res.GetKvs() {
			keys = append(keys, Key{Name: string(kv.Key), Value: kv.Value, Revision: kv.ModRevision, Lease: kv.Lease})
		}
		return err
	})
	return keys, err
}

func (k Key) request() *pb.PutRequest {
	return &pb.PutRequest{Key: []byte(k.Name), Value: k.Value, Lease: k.Lease}
}

func (s *store) Put(ctx context.Context, k Key) error {
	return s.do(ctx, "write the key "+k.Name, func(ctx context.Context, c v3Client) error {
		_, err := c.keys.Put(ctx, k.request())
		return err
	})
}

func (s *store) PutIf(ctx context.Context, k Key) (revision int64, err error) {
	err = s.do(ctx, "write the key "+k.Name, func(ctx context.Context, c v3Client) error {
		res, err := c.keys.Txn(ctx, &pb.TxnRequest{Compare: []*pb.Compare{keyModifiedAt(k.Name, k.Revision)}, Success: []*pb.RequestOp{put(k.request())}})
		if res.GetSucceeded() {
			revision = res.Header.GetRevision()
		}
		return err
	})
	return revision, err
}

func (s *store) Delete(ctx context.Context, name string) error {
	return s.do(ctx, "delete the key "+name, func(ctx context.Context, c v3Client) error {
		_, err := c.keys.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(name)})
		return err
	})
}

func (s *store) Grant(ctx context.Context, ttl time.Duration) (lease int64, err error) {
	err = s.do(ctx, "grant a lease", func(ctx context.Context, c v3Client) error {
		res, err := c.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(ttl / time.Second)})
		lease = res.GetID()
		return err
	})
	return lease, err
}

func (s *store) KeepAlive(ctx context.Context, lease int64) error {
	return s.do(ctx, "renew a lease", func(ctx context.Context, c v3Client) error {
		return c.keepAlive(ctx, joiner.Lock{Lease: lease})
	})
}

func (s *store) Revoke(ctx context.Context, lease int64) error {
	return s.do(ctx, "revoke a lease", func(ctx context.Context, c v3Client) error {
		_, err := c.leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: lease})
		return err
	})
}
