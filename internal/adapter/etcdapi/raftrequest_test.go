package etcdapi

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/raftlog"
)

// TestRaftRequests decodes the requests that package raftlog writes, in the way etcd does. It is here
// because raftlog's tests would otherwise have to link gRPC just for this test.
func TestRaftRequests(t *testing.T) {
	parse := func(b []byte) *pb.InternalRaftRequest {
		r := new(pb.InternalRaftRequest)
		if err := proto.Unmarshal(b, r); err != nil {
			t.Fatal(err)
		}
		if r.GetHeader().GetID() == 0 || r.GetHeader().GetUsername() != "root" || r.GetHeader().GetAuthRevision()+1 != 0 {
			t.Errorf("the header is %v", r.GetHeader())
		}
		return r
	}

	txn := parse(raftlog.CreateKey("key", "value")).GetTxn()
	is, then := txn.GetCompare(), txn.GetSuccess()
	if len(is) != 1 || len(then) != 1 || len(txn.GetFailure()) != 0 {
		t.Fatalf("got %v", txn)
	}

	if c := is[0]; c.GetResult() != pb.Compare_EQUAL || c.GetTarget() != pb.Compare_VERSION || string(c.GetKey()) != "key" || c.GetVersion() != 0 {
		t.Errorf("it compares %v", c)
	}

	if p := then[0].GetRequestPut(); string(p.GetKey()) != "key" || string(p.GetValue()) != "value" {
		t.Errorf("it puts %v", p)
	}

	if a := parse(raftlog.RaiseCorrupt(7)).GetAlarm(); a.GetAction() != pb.AlarmRequest_ACTIVATE || a.GetMemberID() != 7 || a.GetAlarm() != pb.AlarmType_CORRUPT {
		t.Errorf("the alarm is %v", a)
	}
}
