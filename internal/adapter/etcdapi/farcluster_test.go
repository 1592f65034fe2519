package etcdapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// farCluster is a simulated etcd 3.6 cluster in a farNet. A request that goes through the raft log takes
// one round trip between the members, and one more if it is sent to a follower. A linearizable read takes
// just as long.
type farCluster struct {
	net     *farNet
	mu      sync.Mutex // protects the fields below
	members []*pb.Member
	leader  uint64
	dead    map[uint64]bool
	lonely  map[uint64]bool // wrongly considers healthy peers disconnected
	index   uint64          // of the log
	stopped uint64          // the index that the dead members have
	keys    map[string]*mvccpb.KeyValue
	writes  int // entries in the log
}

const farID = 0xc1

func newFarCluster(t *testing.T, members int) *farCluster {
	c := &farCluster{net: newFarNet(t), leader: 1, dead: map[uint64]bool{}, lonely: map[uint64]bool{}, index: 10, keys: map[string]*mvccpb.KeyValue{}}
	for id := range uint64(members) {
		c.members = append(c.members, farMember(id+1))
		c.start(t, id+1)
	}
	return c
}

func farHost(id uint64) string { return fmt.Sprintf("10.0.0.%d", id) }

func farMember(id uint64) *pb.Member {
	return &pb.Member{ID: id, Name: fmt.Sprint("n", id), PeerURLs: []string{"http://" + farHost(id) + ":2380"}, ClientURLs: []string{"http://" + farHost(id) + ":2379"}}
}

func (c *farCluster) start(t *testing.T, id uint64) { c.startAt(t, id, farHost(id)) }

func (c *farCluster) startAt(t *testing.T, id uint64, host string) {
	s := &farServer{farCluster: c, id: id}
	calls := grpc.NewServer()
	pb.RegisterMaintenanceServer(calls, s)
	pb.RegisterClusterServer(calls, s)
	pb.RegisterKVServer(calls, s)
	pb.RegisterLeaseServer(calls, s)
	pb.RegisterAuthServer(calls, s)
	c.net.serve(t, host+":2379", s.pages(), calls)
	c.net.serve(t, host+":2380", s.pages(), nil)
}

// freeze suspends or resumes a member.
func (c *farCluster) freeze(id uint64, frozen bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dead[id], c.stopped = frozen, c.index
	for _, port := range []string{":2379", ":2380"} {
		c.net.freeze(farHost(id)+port, frozen)
	}
}

// farServer is one member.
type farServer struct {
	pb.UnimplementedMaintenanceServer
	pb.UnimplementedClusterServer
	pb.UnimplementedKVServer
	pb.UnimplementedLeaseServer
	pb.UnimplementedAuthServer
	*farCluster
	id uint64
}

func (s *farServer) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: farID, MemberId: s.id, RaftTerm: 7, Revision: int64(s.index)}
}

// agree simulates the wait for a quorum, and returns with the cluster's mutex locked.
func (s *farServer) agree(entries int) {
	time.Sleep(s.net.trip)
	if s.id != s.leader {
		time.Sleep(s.net.trip)
	}
	s.mu.Lock()
	s.index += uint64(entries)
	s.writes += entries
}

func (s *farServer) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &pb.StatusResponse{Header: s.header(), Version: "3.6.16", Leader: s.leader, RaftTerm: 7, RaftIndex: s.index, RaftAppliedIndex: s.index}, nil
}

func (s *farServer) Alarm(context.Context, *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	s.agree(1)
	defer s.mu.Unlock()
	return &pb.AlarmResponse{Header: s.header()}, nil
}

func (s *farServer) MemberList(_ context.Context, r *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	if r.Linearizable {
		s.agree(0)
	} else {
		s.mu.Lock()
	}
	defer s.mu.Unlock()
	return &pb.MemberListResponse{Header: s.header(), Members: slices.Clone(s.members)}, nil
}

func (s *farServer) MemberRemove(_ context.Context, r *pb.MemberRemoveRequest) (*pb.MemberRemoveResponse, error) {
	s.agree(1)
	defer s.mu.Unlock()
	s.members = filter.Drop(s.members, func(m *pb.Member) bool { return m.ID == r.ID })
	return &pb.MemberRemoveResponse{Header: s.header(), Members: s.members}, nil
}

func (s *farServer) MemberAdd(_ context.Context, r *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	if s.lonely[s.id] {
		return nil, rpctypes.ErrGRPCUnhealthy
	}
	s.agree(1)
	defer s.mu.Unlock()
	added := &pb.Member{ID: 0xadd, PeerURLs: r.PeerURLs}
	s.members = append(slices.Clone(s.members), added)
	return &pb.MemberAddResponse{Header: s.header(), Member: added, Members: s.members}, nil
}

func (s *farServer) RoleGet(context.Context, *pb.AuthRoleGetRequest) (*pb.AuthRoleGetResponse, error) {
	s.agree(0)
	defer s.mu.Unlock()
	return nil, rpctypes.ErrGRPCRoleNotFound
}

func (s *farServer) LeaseGrant(context.Context, *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	s.agree(1)
	defer s.mu.Unlock()
	return &pb.LeaseGrantResponse{Header: s.header(), ID: 77, TTL: int64(joiner.LockTime / time.Second)}, nil
}

func (s *farServer) LeaseTimeToLive(_ context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	s.agree(0)
	defer s.mu.Unlock()
	full := int64(joiner.LockTime / time.Second)
	return &pb.LeaseTimeToLiveResponse{Header: s.header(), ID: r.ID, TTL: full - 1, GrantedTTL: full}, nil
}

func (s *farServer) LeaseKeepAlive(stream grpc.BidiStreamingServer[pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse]) error {
	r, err := stream.Recv()
	if err != nil {
		return err
	}
	return stream.Send(&pb.LeaseKeepAliveResponse{ID: r.ID, TTL: int64(joiner.LockTime / time.Second)})
}

func (s *farServer) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	s.agree(0)
	defer s.mu.Unlock()
	return s.read(r), nil
}

func (s *farServer) read(r *pb.RangeRequest) *pb.RangeResponse {
	res := &pb.RangeResponse{Header: s.header()}
	for key, kv := range s.keys {
		if key >= string(r.Key) && key < string(r.RangeEnd) {
			res.Kvs = append(res.Kvs, kv)
		}
	}

	if len(r.RangeEnd) > 0 {
		return res
	}

	if kv := s.keys[string(r.Key)]; kv != nil {
		res.Kvs, res.Count = []*mvccpb.KeyValue{kv}, 1
	}

	return res
}

// Txn supports only what the membership lock needs, which is to compare the modification revision.
func (s *farServer) Txn(_ context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	writes := 0
	for _, op := range r.Success {
		if op.GetRequestRange() == nil {
			writes = 1
		}
	}

	s.agree(writes)
	defer s.mu.Unlock()
	res := &pb.TxnResponse{Header: s.header(), Succeeded: true}
	for _, c := range r.Compare {
		revision := int64(0)
		if kv := s.keys[string(c.Key)]; kv != nil {
			revision = kv.ModRevision
		}
		res.Succeeded = res.Succeeded && revision == c.GetModRevision()
	}

	if res.Succeeded {
		for _, op := range r.Success {
			res.Responses = append(res.Responses, s.apply(op))
		}
	}

	return res, nil
}

func (s *farServer) apply(op *pb.RequestOp) *pb.ResponseOp {
	if read := op.GetRequestRange(); read != nil {
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: s.read(read)}}
	}
	if p := op.GetRequestPut(); p != nil {
		s.keys[string(p.Key)] = &mvccpb.KeyValue{Key: p.Key, Value: p.Value, Lease: p.Lease, ModRevision: int64(s.index)}
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponsePut{ResponsePut: &pb.PutResponse{}}}
	}
	delete(s.keys, string(op.GetRequestDeleteRange().Key))
	return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseDeleteRange{ResponseDeleteRange: &pb.DeleteRangeResponse{}}}
}

func (s *farServer) pages() http.Handler {
	mux := http.NewServeMux()
	page := func(path string, body func() any) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(clusterHeader, joiner.ID(farID).String())
			_ = json.NewEncoder(w).Encode(body())
		})
	}

	page("/version", func() any { return map[string]string{"etcdserver": "3.6.16", "etcdcluster": "3.6.0"} })
	page("/members", func() any {
		s.mu.Lock()
		defer s.mu.Unlock()
		var list []map[string]any
		for _, m := range s.members {
			list = append(list, map[string]any{"id": m.ID, "name": m.Name, "peerURLs": m.PeerURLs, "clientURLs": m.ClientURLs})
		}
		return list
	})

	page("/downgrade/enabled", func() any { s.agree(0); defer s.mu.Unlock(); return false })
	page("/debug/vars", func() any {
		s.mu.Lock()
		defer s.mu.Unlock()
		match := map[joiner.ID]uint64{}
		for _, m := range s.members {
			switch match[joiner.ID(m.ID)] = s.index; {
			case m.Name == "": // it never started
				match[joiner.ID(m.ID)] = 0
			case s.dead[m.ID]:
				match[joiner.ID(m.ID)] = s.stopped
			}
		}
		return json.RawMessage(vars(joiner.ID(s.leader), s.index, match))
	})

	return mux
}
