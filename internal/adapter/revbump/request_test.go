package revbump

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

func marshal(t *testing.T, r *pb.InternalRaftRequest) []byte {
	t.Helper()
	b, err := proto.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// naming returns requests that have a revision in every field where it affects the outcome, and other numbers in
// neighbouring fields.
func naming(revision int64) []*pb.InternalRaftRequest {
	txn := func(more ...*pb.RequestOp) *pb.TxnRequest {
		return &pb.TxnRequest{
			Compare: []*pb.Compare{
				{Key: []byte("k"), Target: pb.Compare_MOD, TargetUnion: &pb.Compare_ModRevision{ModRevision: revision}},
				{Key: []byte("k"), Target: pb.Compare_CREATE, TargetUnion: &pb.Compare_CreateRevision{CreateRevision: revision}},
				{Key: []byte("k"), TargetUnion: &pb.Compare_Version{Version: 50}},
				{Key: []byte("k"), Target: pb.Compare_LEASE, TargetUnion: &pb.Compare_Lease{Lease: 50}},
			},
			Success: []*pb.RequestOp{
				{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte("k"), Limit: 50, Revision: revision}}},
				{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("k"), Lease: 50}}},
			},
			Failure: more,
		}
	}

	header := &pb.RequestHeader{ID: 50, Username: "u", AuthRevision: 50}
	return []*pb.InternalRaftRequest{
		{Header: header, Txn: txn(&pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: txn()}})},
		{Header: header, Compaction: &pb.CompactionRequest{Revision: revision, Physical: true}},
		{Header: header, LeaseGrant: &pb.LeaseGrantRequest{ID: 50, TTL: 50}},
	}
}

func TestShift(t *testing.T) {
	for before, after := range map[int64]int64{-1: -1, 0: 0, 10: 10, 11: 1001, 50: 1040, math.MaxInt64 - 1: math.MaxInt64} {
		for i, r := range naming(before) {
			got := new(pb.InternalRaftRequest)
			if err := proto.Unmarshal(Shift{From: 10, To: 1000}.Request(marshal(t, r)), got); err != nil || !proto.Equal(got, naming(after)[i]) {
				t.Errorf("revision %d: got %v, %v", before, got, err)
			}
		}
	}

	v2 := slices.Concat(bytesField(2, []byte("PUT")), bytesField(requestCompaction, varintField(1, 50)))
	for _, b := range [][]byte{v2, []byte("no protobuf")} {
		if got := (Shift{From: 10, To: 1000}).Request(b); !bytes.Equal(got, b) {
			t.Errorf("%q has become %q", b, got)
		}
	}
}

// TestUpdate checks that alarms and the recovery marker are found even if they are only in the log.
func TestUpdate(t *testing.T) {
	s := &State{Key: "mark", Alarms: []Alarm{{1, NoSpace}, {2, NoSpace}}}
	put := func(key, value string) *pb.PutRequest { return &pb.PutRequest{Key: []byte(key), Value: []byte(value)} }
	for _, r := range []*pb.InternalRaftRequest{
		{Alarm: &pb.AlarmRequest{Action: pb.AlarmRequest_GET, MemberID: 4, Alarm: pb.AlarmType_NOSPACE}},
		{Alarm: &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: 1, Alarm: pb.AlarmType_NOSPACE}},
		{Alarm: &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 3, Alarm: pb.AlarmType_CORRUPT}},
		{Put: put("mark", "first")},
		{Put: put("other", "x")},
		{Txn: &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: put("mark", "second")}}}}},
	} {
		s.Update(marshal(t, r))
	}

	if !slices.Equal(s.Alarms, []Alarm{{2, NoSpace}, {3, Corrupt}}) || string(bytes.Join(s.Values, []byte(" "))) != "first second" {
		t.Errorf("alarms %v, values %q", s.Alarms, s.Values)
	}
}

// TestEditWithLease checks the order, because etcd rejects the whole transaction if the lease does not exist.
func TestEditWithLease(t *testing.T) {
	list := (&State{Key: "mark"}).Requests(FinalChanges{Edits: []Edit{{Key: "k", Lease: 7}}})
	var grant, txn pb.InternalRaftRequest
	if err := errors.Join(proto.Unmarshal(list[0], &grant), proto.Unmarshal(list[1], &txn)); err != nil {
		t.Fatal(err)
	}
	if !proto.Equal(grant.LeaseGrant, &pb.LeaseGrantRequest{ID: 7, TTL: leaseTTL}) {
		t.Errorf("got %v", &grant)
	}
	if puts := txn.Txn.Success; puts[0].GetRequestPut().Lease != 0 || puts[1].GetRequestPut().Lease != 7 {
		t.Errorf("got %v", puts)
	}
}
