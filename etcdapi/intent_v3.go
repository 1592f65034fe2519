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

func (c v3Client) intent(ctx context.Context, lease int64, withSize bool) (read intents, err error) {
	left := func() timeToLive { return timeToLive{} }
	if lease != 0 {
		left = later(func() timeToLive { return c.timeToLive(ctx, lease) })
	}
	res, err := c.readAll(ctx, withSize)
	if err != nil {
		return read, orForbidden(ctx, err)
	}
	read.begun, read.hold = recordIn(readIn(res, 1)), recordIn(readIn(res, 2))
	read.sealedSize = readIn(res, 3)
	if kv := readIn(res, 0); kv != nil {
		if kv.Lease != lease {
			left = func() timeToLive { return c.timeToLive(ctx, kv.Lease) }
		}
		read.intent, err = leased(ctx, kv, left)
	}
	return read, err
}

// recordIn returns the record in a key without a lease, or nil.
func recordIn(kv *mvccpb.KeyValue) *joiner.Intent {
	if kv == nil {
		return nil
	}
	record := parseIntent(kv.Value)
	record.Revision = kv.ModRevision
	return record
}

// timeToLive is the answer to the question how long a lease is left.
type timeToLive struct {
	*pb.LeaseTimeToLiveResponse
	err error
}

func (c v3Client) timeToLive(ctx context.Context, lease int64) timeToLive {
	res, err := c.leases.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease})
	return timeToLive{res, err}
}

// readAll reads the keys in one transaction. A record that is too long to receive is not
// ours, and only its key is read. So it cannot hide the others. The value of the intent is always
// needed: etcd 3.7 returns no lease without the value.
func (c v3Client) readAll(ctx context.Context, withSize bool) (res *pb.TxnResponse, err error) {
	records := []string{begunKey, holdKey}
	if withSize {
		records = append(records, joiner.SizeKey)
	}
	for skipped := range 1 << len(records) { // a bit for each record, so a set comes after its subsets
		reads := []*pb.RequestOp{readOf(intentKey, false)}
		for i, key := range records {
			reads = append(reads, readOf(key, skipped&(1<<i) != 0))
		}
		res, err = c.read(ctx, reads...)
		if !tooLong(err) {
			return res, err
		}
	}
	return nil, deleteIt(intentKey, err)
}

func (c v3Client) read(ctx context.Context, all ...*pb.RequestOp) (*pb.TxnResponse, error) {
	return c.keys.Txn(ctx, &pb.TxnRequest{Success: all})
}

// deleteIt is the error for a value that is too long to receive.
func deleteIt(key string, err error) error {
	return fmt.Errorf("the value of the key %s is too long, so elastic-etcd did not write it: delete the key: %w", key, err)
}

// tooLong reports whether gRPC rejected a response because of its size.
func tooLong(err error) bool {
	return status.Code(err) == codes.ResourceExhausted && strings.Contains(err.Error(), "received message larger than max")
}

func readOf(key string, onlyKey bool) *pb.RequestOp {
	read := &pb.RangeRequest{Key: []byte(key), KeysOnly: onlyKey}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: read}}
}

// readIn returns the result of the nth read of a transaction, or nil.
func readIn(res *pb.TxnResponse, n int) *mvccpb.KeyValue {
	if n >= len(res.Responses) {
		return nil
	}
	kvs := res.Responses[n].GetResponseRange().GetKvs()
	if len(kvs) == 0 {
		return nil
	}
	return kvs[0]
}

// leased returns an intent with its remaining time.
func leased(ctx context.Context, kv *mvccpb.KeyValue, ask func() timeToLive) (*joiner.Intent, error) {
	i := parseIntent(kv.Value)
	i.Lease, i.Revision = kv.Lease, kv.ModRevision
	if kv.Lease == 0 {
		return i, nil // without a lease the intent would never expire, so it counts as abandoned
	}
	left := ask()
	if left.err != nil {
		return nil, orForbidden(ctx, left.err)
	}
	if joiner.OurLease(time.Duration(min(left.GrantedTTL, maxTTL)) * time.Second) {
		i.Left = timeLeft(left.TTL)
	}
	return i, nil
}

// maxTTL is longer than any lease of ours, and fits into a time.Duration.
const maxTTL = 1 << 20 // seconds

// timeLeft returns the upper bound of a remaining lease. etcd rounds down to whole
// seconds, and returns -1 for an expired lease.
func timeLeft(ttl int64) joiner.Duration {
	return joiner.Duration(time.Duration(max(ttl+1, 0)) * time.Second)
}

// claim writes the intent if the key is absent or still has the revision to replace.
func (c v3Client) claim(ctx context.Context, i *joiner.Intent) error {
	lease, err := c.leases.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(joiner.IntentTime / time.Second)})
	if err != nil {
		return orForbidden(ctx, err)
	}
	res, err := c.keys.Txn(ctx, claimIf(modifiedAt(i.Revision), *i, lease.ID))
	switch {
	case err != nil:
		c.revoke(ctx, lease.ID)
		return orForbidden(ctx, err)
	case !res.Succeeded:
		c.revoke(ctx, lease.ID)
		return errIntentLost
	}
	i.Lease, i.Revision = lease.ID, res.Header.GetRevision()
	return nil
}

func claimIf(when *pb.Compare, i joiner.Intent, lease int64) *pb.TxnRequest {
	value := []byte(intentValue(i))
	puts := []*pb.RequestOp{put(&pb.PutRequest{Key: []byte(intentKey), Value: value, Lease: lease})}
	if i.Of != nil {
		puts = append(puts, put(&pb.PutRequest{Key: []byte(begunKey), Value: value}))
	}
	txn := &pb.TxnRequest{Compare: []*pb.Compare{when}, Success: puts}
	if i.Purpose == joiner.ToStop {
		txn.Compare = append(txn.Compare, keyModifiedAt(holdKey, i.HoldRevision))
		txn.Success = append(txn.Success, put(&pb.PutRequest{Key: []byte(holdKey), Value: value}))
	}
	return txn
}

func put(r *pb.PutRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}
}

// modifiedAt compares the revision of the intent. Revision 0 matches an absent key.
func modifiedAt(revision int64) *pb.Compare { return keyModifiedAt(intentKey, revision) }

func keyModifiedAt(key string, revision int64) *pb.Compare {
	return &pb.Compare{
		Key: []byte(key), Target: pb.Compare_MOD, Result: pb.Compare_EQUAL,
		TargetUnion: &pb.Compare_ModRevision{ModRevision: revision},
	}
}

// revoke ends a lease. If that fails, the lease expires by itself.
func (c v3Client) revoke(ctx context.Context, lease int64) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), changeTimeout)
	defer cancel()
	_, _ = c.leases.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: lease})
}

// renew checks that the intent is still ours, and extends it to its full time.
func (c v3Client) renew(ctx context.Context, i joiner.Intent) error {
	extended := later(func() error { return c.keepAlive(ctx, i) })
	res, err := c.keys.Range(ctx, &pb.RangeRequest{Key: []byte(intentKey)})
	late := extended()
	switch {
	case err != nil:
		return orForbidden(ctx, err)
	case len(res.Kvs) == 0 || res.Kvs[0].Lease != i.Lease:
		return errIntentLost
	}
	return late
}

// keepAlive extends the lease of our intent, whichever host has the key.
func (c v3Client) keepAlive(ctx context.Context, i joiner.Intent) error {
	ctx, cancel := context.WithCancel(ctx) // ends the stream
	defer cancel()
	stream, err := c.leases.LeaseKeepAlive(ctx)
	if err != nil {
		return orForbidden(ctx, err)
	}
	if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: i.Lease}); err != nil {
		return orForbidden(ctx, err)
	}
	alive, err := stream.Recv()
	switch {
	case err != nil:
		return orForbidden(ctx, err)
	case alive.TTL <= 0:
		return errIntentLost
	}
	return nil
}

// release deletes the key if it is still ours, and revokes the lease.
func (c v3Client) release(ctx context.Context, i joiner.Intent) error {
	if err := c.deleteIf(ctx, intentKey, i.Revision); err != nil {
		return err
	}
	if i.Record { // it has the revision of its intent
		return c.deleteIf(ctx, holdKey, i.Revision)
	}
	c.revoke(ctx, i.Lease)
	return nil
}

func (c v3Client) forget(ctx context.Context, begun joiner.Intent) error {
	return c.deleteIf(ctx, begunKey, begun.Revision)
}

// deleteIf deletes a key if it still has this revision.
func (c v3Client) deleteIf(ctx context.Context, key string, revision int64) error {
	remove := &pb.DeleteRangeRequest{Key: []byte(key)}
	_, err := c.keys.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{keyModifiedAt(key, revision)},
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: remove}}},
	})
	if err != nil {
		return orForbidden(ctx, err)
	}
	return nil
}

// impossible are the errors after which the keys cannot be used: no permission, no
// space, or the alarm CORRUPT. A missing user (errWantsUser) counts too. gRPC codes are
// not specific enough: temporary errors such as "too many requests" share them, and
// then another host may have an intent.
var impossible = []error{rpctypes.ErrGRPCPermissionDenied, rpctypes.ErrGRPCNoSpace, rpctypes.ErrGRPCCorrupt}

// orForbidden wraps these errors in errForbidden.
func orForbidden(ctx context.Context, err error) error {
	if errors.Is(err, errWantsUser) || lacksRole(err) || slices.ContainsFunc(impossible, func(known error) bool { return said(err, known) }) {
		return fmt.Errorf("%w: %w", errForbidden, err)
	}
	return cause(ctx, err)
}
