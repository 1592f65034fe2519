package etcdapi

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/joiner"
)

// Any value of the key is treated as a membership lock, even if this host cannot parse it. The value cannot
// set the lease.
func TestParseLock(t *testing.T) {
	for value, want := range map[string]joiner.Lock{
		`{"name":"n1","purpose":"join","lease":7,"revision":8,"left":"1h","unclear":"x"}`: {Name: "n1", Purpose: joiner.ToJoin},
		`{"unclear":"for ever"}`: {},
		`garbage`:                {Name: "unknown"},
	} {
		got := parseLock([]byte(value))
		if got.Name != want.Name || got.Purpose != want.Purpose || got.Lease != 0 || got.Revision != 0 || got.Left != 0 || got.Unclear != "" {
			t.Errorf("%s: got %+v", value, got)
		}
	}
}

// Never regenerate the sample file. Hosts with different versions of elastic-etcd share a cluster, so the format must
// stay the same.
func TestSampleOfRestartLock(t *testing.T) {
	value, err := os.ReadFile("testdata/hold-1.json")
	if err != nil {
		t.Fatal(err)
	}
	lock := parseLock(value)
	if lock.Purpose != joiner.ToStop || lock.Member != 0x2a || lock.PID != 4711 || lockValue(*lock)+"\n" != string(value) {
		t.Errorf("read %+v, and written as %s", lock, lockValue(*lock))
	}
}

// Only permanent errors mean that the cluster cannot store locks. If a temporary error did, this host would
// overlook an existing lock.
func TestUnusableErrors(t *testing.T) {
	for err, want := range map[error]bool{
		rpctypes.ErrGRPCPermissionDenied:                       true,
		status.Error(codes.Unknown, "auth: permission denied"): true, // of 3.4
		rpctypes.ErrGRPCUserNotFound:                           false,
		rpctypes.ErrGRPCNoSpace:                                true,
		rpctypes.ErrGRPCCorrupt:                                true,
		rpctypes.ErrGRPCRequestTooManyRequests:                 false,
		rpctypes.ErrGRPCAuthOldRevision:                        false,
		rpctypes.ErrGRPCInvalidAuthToken:                       false,
		rpctypes.ErrGRPCUserEmpty:                              false,
		rpctypes.ErrGRPCTimeout:                                false,
		status.Error(codes.ResourceExhausted, "grpc: received message larger than max (1200150 vs. 1048576)"): false,
		status.Error(codes.PermissionDenied, "unexpected HTTP status code received from server: 403"):         false,
		errUserRequired: true,
	} {
		if got := errors.Is(classifyLockError(t.Context(), err), errLockUnusable); got != want {
			t.Errorf("%v: %t", err, got)
		}
	}
}

// busy is a server that returns the same error for every request.
type busy struct {
	grpc.ClientConnInterface
	err error
}

func (b busy) Invoke(context.Context, string, any, any, ...grpc.CallOption) error { return b.err }

// An overloaded server may already store a lock, and may be able to store ours later.
func TestBusyIsNotUnusable(t *testing.T) {
	for err, impossible := range map[error]bool{rpctypes.ErrGRPCRequestTooManyRequests: false, rpctypes.ErrGRPCPermissionDenied: true} {
		a, err0 := New(Config{})
		if err0 != nil {
			t.Fatal(err0)
		}
		defer a.Close()
		const url = "http://127.9.9.1:1"
		if _, err := a.conns.grpc.get(url); err != nil {
			t.Fatal(err)
		}
		known := a.conns.grpc.open[url]
		known.calls = newAuthConn(busy{err: err}, Credentials{}, passwordCheck(true))
		a.conns.grpc.open[url] = known
		read := a.locks.readLocksAt(t.Context(), answer{endpoint: endpoint{clientPort, url}, cluster: 1, api: "v3"})
		i, none := read.membershipLock, read.whyNoLocks
		if (none != "") != impossible || (i != nil && i.Unclear != "") == impossible {
			t.Errorf("%v: reads %+v, %q", err, i, none)
		}
	}
}

// shelf is a server that stores the membership lock and the join record. The values of the keys in long are too long
// to receive.
type shelf struct {
	grpc.ClientConnInterface
	long map[string]bool
}

func (s shelf) Invoke(_ context.Context, method string, args, reply any, _ ...grpc.CallOption) error {
	if method == pb.Lease_LeaseTimeToLive_FullMethodName {
		reply.(*pb.LeaseTimeToLiveResponse).TTL = 99
		return nil
	}

	for _, op := range args.(*pb.TxnRequest).Success {
		read := op.GetRequestRange()
		kv := &mvccpb.KeyValue{Key: read.Key, ModRevision: 5}
		switch {
		case !read.KeysOnly && s.long[string(read.Key)]:
			return status.Error(codes.ResourceExhausted, "grpc: received message larger than max (1200150 vs. 1048576)")
		case !read.KeysOnly:
			kv.Value, kv.Lease = []byte(`{"name":"n1"}`), 7 // etcd 3.7 returns the lease only together with the value
		}
		found := &pb.RangeResponse{Kvs: []*mvccpb.KeyValue{kv}}
		res := reply.(*pb.TxnResponse)
		res.Responses = append(res.Responses, &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: found}})
	}

	return nil
}

// A join record that is too long to receive does not prevent reading the membership lock. A lock that is
// too long is still respected.
func TestLongValueHidesNothing(t *testing.T) {
	for i, long := range []map[string]bool{{}, {joinRecordKey: true}, {joiner.SizeKey: true}, {joinRecordKey: true, joiner.SizeKey: true}, {membershipLockKey: true}, {joinRecordKey: true, membershipLockKey: true}} {
		lease := int64(6 + i%2) // 7 is right
		conn := shelf{long: long}
		read, err := v3Client{keys: pb.NewKVClient(conn), leases: pb.NewLeaseClient(conn)}.readLocks(t.Context(), lease, true)
		live, begun := read.membershipLock, read.joinRecord
		if long[membershipLockKey] {
			if err == nil || errors.Is(err, errLockUnusable) || !strings.Contains(err.Error(), "delete the key") || !strings.Contains(err.Error(), membershipLockKey) {
				t.Errorf("%v: %+v, %v", long, live, err)
			}
			continue
		}
		if err != nil || live == nil || begun == nil || live.Left <= 0 || live.Revision != 5 || begun.Revision != 5 {
			t.Fatalf("%v: %+v, %+v, %v", long, live, begun, err)
		}
		if (len(read.signedSize.Value) == 0) != long[joiner.SizeKey] {
			t.Errorf("%v: the size is %q", long, read.signedSize.Value)
		}
		if live.Name != "n1" || (begun.Name == "unknown") != long[joinRecordKey] {
			t.Errorf("%v: %+v, %+v", long, live, begun)
		}
	}
}

// A membership lock is valid until its lease expires, including the last second.
func TestTimeLeft(t *testing.T) {
	for ttl, want := range map[int64]time.Duration{-1: 0, 0: time.Second, 119: 2 * time.Minute} {
		if got := timeLeft(ttl); time.Duration(got) != want {
			t.Errorf("%d: %s, want %s", ttl, got, want)
		}
	}
}

// keys is the key store of an etcd 3, with the current membership lock.
type keys struct {
	grpc.ClientConnInterface
	revision, lease int64 // of the membership lock, 0 if absent
	revoked         []int64
}

func (k *keys) Invoke(_ context.Context, _ string, args, reply any, _ ...grpc.CallOption) error {
	switch res := reply.(type) {
	case *pb.LeaseGrantResponse:
		res.ID = 99
	case *pb.LeaseRevokeResponse:
		k.revoked = append(k.revoked, args.(*pb.LeaseRevokeRequest).ID)
	case *pb.RangeResponse:
		res.Kvs = []*mvccpb.KeyValue{{Lease: k.lease}}
	case *pb.TxnResponse:
		res.Succeeded = true
		for _, c := range args.(*pb.TxnRequest).Compare {
			at, is := c.TargetUnion.(*pb.Compare_ModRevision)
			res.Succeeded = res.Succeeded && is && string(c.Key) == membershipLockKey && c.Result == pb.Compare_EQUAL && at.ModRevision == k.revision
		}
	}

	return nil
}

var errStream = errors.New("the lease would be kept alive")

func (k *keys) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, errStream
}

func (k *keys) client() v3Client {
	return v3Client{keys: pb.NewKVClient(k), leases: pb.NewLeaseClient(k)}
}

// TestClaimChecksRevision: the membership lock is written only if the key is absent or still has the
// revision that was read. The lease of a failed attempt is revoked.
func TestClaimChecksRevision(t *testing.T) {
	for _, c := range []struct{ there, seen int64 }{{0, 0}, {5, 5}, {5, 0}, {6, 5}, {0, 5}} {
		k := &keys{revision: c.there}
		err := k.client().claim(t.Context(), &joiner.Lock{Name: "n1", Revision: c.seen})
		if lost := c.there != c.seen; errors.Is(err, errLockLost) != lost || (len(k.revoked) == 1) != lost || !lost && err != nil {
			t.Errorf("at %d, where %d was seen: %v, revoked %v", c.there, c.seen, err, k.revoked)
		}
	}
}

// TestClaimChecksRevisionV2 does the same for an etcd 2.
func TestClaimChecksRevisionV2(t *testing.T) {
	for _, c := range []struct {
		there string
		seen  int64
		lost  bool
	}{{"", 0, false}, {"another's", 0, true}, {"another's", 5, false}, {"another's", 4, true}} {
		f := newFake(t, 1)
		f.membershipLock = c.there
		client, err := newTestAPI(t, longTimeout, f.url).conns.v2Client(f.url)
		if err != nil {
			t.Fatal(err)
		}
		if err := client.claim(t.Context(), &joiner.Lock{Name: "n1", Revision: c.seen}); errors.Is(err, errLockLost) != c.lost || !c.lost && err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// TestRenewOnlyOurs: the lease of another host's lock is not renewed.
func TestRenewOnlyOurs(t *testing.T) {
	for lease, want := range map[int64]error{7: errStream, 8: errLockLost, 0: errLockLost} {
		k := &keys{revision: 5, lease: lease}
		if err := k.client().renew(t.Context(), joiner.Lock{Name: "n1", Lease: 7}); !errors.Is(err, want) {
			t.Errorf("the lease is %d: %v, want %v", lease, err, want)
		}
	}
}

func TestParseProcessStart(t *testing.T) {
	const own, other = "#\netcd_server_id{server_id=\"a1\"} 1\n", "#\netcd_server_id{server_id=\"b2\"} 1\n"
	const start = "process_start_time_seconds 1.7982675015e+09\n"
	for metrics, want := range map[string]int64{
		own + start:                              1798267501500,
		start:                                    1798267501500,
		other + start:                            0,
		own:                                      0,
		own + "process_start_time_seconds NaN\n": 0,
	} {
		if got := parseProcessStart([]byte(metrics), 0xa1); got != want {
			t.Errorf("%q: got %d, want %d", metrics, got, want)
		}
	}
}

func TestRestartedSince(t *testing.T) {
	held := time.Unix(1798267501, 0)
	at := func(d time.Duration) int64 { return held.Add(d).UnixMilli() }
	for name, c := range map[string]struct {
		then, now int64
		restarted bool
	}{
		"the same process":       {at(-time.Second), at(-time.Second), false},
		"a restart at once":      {at(-time.Hour), at(-time.Second), true},
		"the clock was set":      {at(-time.Hour), at(-50 * time.Minute), false},
		"it does not answer":     {at(-time.Hour), 0, false},
		"it did not answer then": {0, at(time.Hour), false},
	} {
		if got := restartedSince(joiner.Lock{Since: held, Process: c.then}, c.now); got != c.restarted {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
