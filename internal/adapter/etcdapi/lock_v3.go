package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/joiner"
)

func (c v3Client) readLocks(ctx context.Context, lease int64, withSize bool) (read locks, err error) {
	left := func() timeToLive { return timeToLive{} }
	if lease != 0 {
		left = async(func() timeToLive { return c.timeToLive(ctx, lease) })
	}

	res, err := c.readAll(ctx, withSize)
	if err != nil {
		return read, classifyLockError(ctx, err)
	}

	read.joinRecord, read.restartLock = parseRecord(nthReadResult(res, 1)), parseRecord(nthReadResult(res, 2))
	read.signedSize = nthReadResult(res, 3)
	if kv := nthReadResult(res, 0); kv != nil {
		if kv.Lease != lease {
			left = func() timeToLive { return c.timeToLive(ctx, kv.Lease) }
		}
		read.membershipLock, err = lockWithTTL(ctx, kv, left)
	}

	return read, err
}

// parseRecord parses the join record or the restart lock, whose keys have no lease. It returns nil if the
// key does not exist.
func parseRecord(kv *mvccpb.KeyValue) *joiner.Lock {
	if kv == nil {
		return nil
	}
	record := parseLock(kv.Value)
	record.Revision = kv.ModRevision
	return record
}

type timeToLive struct {
	*pb.LeaseTimeToLiveResponse
	err error
}

func (c v3Client) timeToLive(ctx context.Context, lease int64) timeToLive {
	res, err := c.leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease})
	return timeToLive{res, err}
}

// readAll reads the keys in one transaction. A record that is too long to receive was not written by
// elastic-etcd. readAll then retries without the value of that record, so that one bad value does not make
// the other keys unreadable. The value of the membership lock is never skipped, because etcd 3.7 returns
// the lease of a key only together with its value.
func (c v3Client) readAll(ctx context.Context, withSize bool) (res *pb.TxnResponse, err error) {
	records := []string{joinRecordKey, restartLockKey}
	if withSize {
		records = append(records, joiner.SizeKey)
	}

	for skipped := range 1 << len(records) { // a bit mask of the values to skip; each set is tried after its subsets
		reads := []*pb.RequestOp{readOp(membershipLockKey, false)}
		for i, key := range records {
			reads = append(reads, readOp(key, skipped&(1<<i) != 0))
		}
		res, err = c.keys.Txn(ctx, &pb.TxnRequest{Success: reads})
		if !isTooLong(err) {
			return res, err
		}
	}

	return nil, errValueTooLong(membershipLockKey, err)
}

func errValueTooLong(key string, err error) error {
	return fmt.Errorf("the value of the key %s is too long, so it cannot have been written by elastic-etcd: delete the key: %w", key, err)
}

// isTooLong reports whether gRPC rejected a response because of its size.
func isTooLong(err error) bool {
	return status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), "received message larger than max")
}

func readOp(key string, onlyKey bool) *pb.RequestOp {
	read := &pb.RangeRequest{Key: []byte(key), KeysOnly: onlyKey}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: read}}
}

// nthReadResult returns the result of the nth read of a transaction, or nil.
func nthReadResult(res *pb.TxnResponse, n int) *mvccpb.KeyValue {
	if n >= len(res.Responses) {
		return nil
	}
	kvs := res.Responses[n].GetResponseRange().GetKvs()
	if len(kvs) == 0 {
		return nil
	}
	return kvs[0]
}

func lockWithTTL(ctx context.Context, kv *mvccpb.KeyValue, ask func() timeToLive) (*joiner.Lock, error) {
	i := parseLock(kv.Value)
	i.Lease, i.Revision = kv.Lease, kv.ModRevision
	if kv.Lease == 0 {
		return i, nil // a lock without a lease would never expire, so it is treated as abandoned
	}

	left := ask()
	if left.err != nil {
		return nil, classifyLockError(ctx, left.err)
	}

	// A lease that is much longer than ours could block all hosts indefinitely. Left then stays zero, so that the
	// lock is treated as abandoned.
	if joiner.OurLease(time.Duration(min(left.GrantedTTL, maxTTL)) * time.Second) {
		i.Left = timeLeft(left.TTL)
	}

	return i, nil
}

// maxTTL is longer than any lease of ours, and fits into a time.Duration.
const maxTTL = 1 << 20 // seconds

// timeLeft returns an upper bound of the time for which a lease is still valid. etcd rounds the TTL down to
// whole seconds, and returns -1 for an expired lease.
func timeLeft(ttl int64) joiner.Duration {
	return joiner.Duration(time.Duration(max(ttl+1, 0)) * time.Second)
}

// claim writes the membership lock if its key still has the revision in i. Revision 0 means that the key
// must be absent.
func (c v3Client) claim(ctx context.Context, i *joiner.Lock) error {
	lease, err := c.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(joiner.LockTime / time.Second)})
	if err != nil {
		return classifyLockError(ctx, err)
	}

	res, err := c.keys.Txn(ctx, claimTxn(*i, lease.ID))
	switch {
	case err != nil:
		c.revoke(ctx, lease.ID)
		return classifyLockError(ctx, err)
	case !res.Succeeded:
		c.revoke(ctx, lease.ID)
		return errLockLost
	}

	i.Lease, i.Revision = lease.ID, res.Header.GetRevision()
	return nil
}

func claimTxn(i joiner.Lock, lease int64) *pb.TxnRequest {
	value := []byte(lockValue(i))
	puts := []*pb.RequestOp{put(&pb.PutRequest{Key: []byte(membershipLockKey), Value: value, Lease: lease})}
	if i.Of != nil {
		puts = append(puts, put(&pb.PutRequest{Key: []byte(joinRecordKey), Value: value}))
	}
	txn := &pb.TxnRequest{Compare: []*pb.Compare{keyModifiedAt(membershipLockKey, i.Revision)}, Success: puts}
	if i.Purpose == joiner.ToStop {
		txn.Compare = append(txn.Compare, keyModifiedAt(restartLockKey, i.RestartLockRevision))
		txn.Success = append(txn.Success, put(&pb.PutRequest{Key: []byte(restartLockKey), Value: value}))
	}
	return txn
}

func put(r *pb.PutRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}
}

// keyModifiedAt compares the revision of a key. Revision 0 matches an absent key.
func keyModifiedAt(key string, revision int64) *pb.Compare {
	return &pb.Compare{
		Key:         []byte(key),
		Target:      pb.Compare_MOD,
		Result:      pb.Compare_EQUAL,
		TargetUnion: &pb.Compare_ModRevision{ModRevision: revision},
	}
}

// revoke revokes a lease. If that fails, the lease expires by itself.
func (c v3Client) revoke(ctx context.Context, lease int64) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), changeTimeout)
	defer cancel()
	_, _ = c.leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: lease})
}

// renew checks that this host still holds the membership lock, and resets its TTL.
func (c v3Client) renew(ctx context.Context, i joiner.Lock) error {
	awaitKeepAlive := async(func() error { return c.keepAlive(ctx, i) })
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(membershipLockKey)})
	keepAliveErr := awaitKeepAlive()
	switch {
	case err != nil:
		return classifyLockError(ctx, err)
	case len(res.Kvs) == 0 || res.Kvs[0].Lease != i.Lease:
		return errLockLost
	}
	return keepAliveErr
}

// keepAlive renews the lease in i. It does not check which host holds the key.
func (c v3Client) keepAlive(ctx context.Context, i joiner.Lock) error {
	ctx, cancel := context.WithCancel(ctx) // closes the stream
	defer cancel()
	stream, err := c.leases.LeaseKeepAlive(ctx)
	if err != nil {
		return classifyLockError(ctx, err)
	}

	if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: i.Lease}); err != nil {
		return classifyLockError(ctx, err)
	}

	alive, err := stream.Recv()
	switch {
	case err != nil:
		return classifyLockError(ctx, err)
	case alive.TTL <= 0:
		return errLockLost
	}

	return nil
}

// release deletes the key if it is still ours, and revokes the lease.
func (c v3Client) release(ctx context.Context, i joiner.Lock) error {
	if err := c.deleteIf(ctx, membershipLockKey, i.Revision); err != nil {
		return err
	}
	if i.Record { // a restart lock has the same revision as the membership lock that was written with it
		return c.deleteIf(ctx, restartLockKey, i.Revision)
	}
	c.revoke(ctx, i.Lease)
	return nil
}

func (c v3Client) deleteJoinRecord(ctx context.Context, begun joiner.Lock) error {
	return c.deleteIf(ctx, joinRecordKey, begun.Revision)
}

// deleteIf deletes a key if it still has this revision.
func (c v3Client) deleteIf(ctx context.Context, key string, revision int64) error {
	remove := &pb.DeleteRangeRequest{Key: []byte(key)}
	_, err := c.keys.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{keyModifiedAt(key, revision)},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: remove}}},
	})
	if err != nil {
		return classifyLockError(ctx, err)
	}
	return nil
}

// unusableErrors are the errors which mean that the keys cannot be used: no permission, no space, or a
// CORRUPT alarm. A missing user (errUserRequired) has the same effect. gRPC status codes are not specific
// enough for this: temporary errors such as "too many requests" use the same codes, and in that case
// another host may hold the lock.
var unusableErrors = []error{rpctypes.ErrGRPCPermissionDenied, rpctypes.ErrGRPCNoSpace, rpctypes.ErrGRPCCorrupt}

// classifyLockError wraps errLockUnusable around an error that makes the keys unusable.
func classifyLockError(ctx context.Context, err error) error {
	if errors.Is(err, errUserRequired) || lacksRole(err) || slices.ContainsFunc(unusableErrors, func(known error) bool { return isEtcdError(err, known) }) {
		return fmt.Errorf("%w: %w", errLockUnusable, err)
	}
	return cause(ctx, err)
}
