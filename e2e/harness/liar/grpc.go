package liar

import (
	"context"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// v3 is the gRPC server of the liar. It answers the calls that it does not implement with "unimplemented".
type v3 struct {
	pb.UnimplementedMaintenanceServer
	pb.UnimplementedClusterServer
	pb.UnimplementedKVServer
	pb.UnimplementedLeaseServer
	pb.UnimplementedAuthServer
	*Liar
	story Story
}

func (l *Liar) grpcServer(s Story) *grpc.Server {
	v := &v3{Liar: l, story: s}
	server := grpc.NewServer(grpc.UnaryInterceptor(v.unary))
	pb.RegisterMaintenanceServer(server, v)
	pb.RegisterClusterServer(server, v)
	pb.RegisterKVServer(server, v)
	pb.RegisterLeaseServer(server, v)
	pb.RegisterAuthServer(server, v)
	return server
}

// unary records a call, and requires a login if the story does.
func (v *v3) unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	v.called("%s", info.FullMethod)
	logsIn := info.FullMethod == pb.Auth_Authenticate_FullMethodName
	if v.wantsUser(info.FullMethod) && !logsIn && !hasToken(ctx) {
		return nil, rpctypes.ErrGRPCUserEmpty
	}
	return handler(ctx, req)
}

func (v *v3) wantsUser(method string) bool {
	aboutKeys := strings.Contains(method, ".KV/") || strings.Contains(method, ".Lease/")
	isProtectedKeyRequest := v.story.Wants == UserForKeys && aboutKeys
	return v.story.Wants == UserForAll || isProtectedKeyRequest
}

func hasToken(ctx context.Context) bool {
	md, _ := metadata.FromIncomingContext(ctx)
	return len(md.Get(rpctypes.TokenFieldNameGRPC)) > 0
}

func (v *v3) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: v.story.Cluster, MemberId: v.story.Self, Revision: 5, RaftTerm: v.story.Term}
}

// Status reports the identity and the leader of the story.
func (v *v3) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	commit, _ := v.store.progress(0)
	return &pb.StatusResponse{
		Header:           v.header(),
		Version:          v.story.Version,
		Leader:           v.story.Leader,
		RaftTerm:         v.story.Term,
		RaftIndex:        commit,
		RaftAppliedIndex: commit,
		DbSize:           20480,
		DbSizeInUse:      20480,
	}, nil
}

// Alarm reports the alarms of the story.
func (v *v3) Alarm(_ context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	if r.Action != pb.AlarmRequest_GET {
		v.changed("Alarm %v", r)
	}
	res := &pb.AlarmResponse{Header: v.header()}
	for _, a := range v.story.Alarms {
		res.Alarms = append(res.Alarms, &pb.AlarmMember{MemberID: a.Of, Alarm: pb.AlarmType(pb.AlarmType_value[a.Kind])})
	}
	return res, nil
}

// MoveLeader pretends to succeed.
func (v *v3) MoveLeader(_ context.Context, r *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	v.changed("MoveLeader %x", r.TargetID)
	return &pb.MoveLeaderResponse{Header: v.header()}, nil
}

func (v *v3) list() []*pb.Member {
	var list []*pb.Member
	for _, m := range v.store.list() {
		list = append(list, toPB(m))
	}
	return list
}

func toPB(m cluster.Member) *pb.Member {
	return &pb.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, IsLearner: m.Learner}
}

// MemberList returns the member list, linearizable or not.
func (v *v3) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Header: v.header(), Members: v.list()}, nil
}

// MemberAdd pretends to succeed.
func (v *v3) MemberAdd(_ context.Context, r *pb.MemberAddRequest) (*pb.MemberAddResponse, error) {
	v.changed("MemberAdd %q learner %v", r.PeerURLs, r.IsLearner)
	m := v.store.add(r.PeerURLs, r.IsLearner)
	return &pb.MemberAddResponse{Header: v.header(), Member: toPB(m), Members: v.list()}, nil
}

// MemberRemove pretends to succeed.
func (v *v3) MemberRemove(_ context.Context, r *pb.MemberRemoveRequest) (*pb.MemberRemoveResponse, error) {
	v.changed("MemberRemove %x", r.ID)
	v.store.remove(r.ID)
	return &pb.MemberRemoveResponse{Header: v.header(), Members: v.list()}, nil
}

// MemberUpdate pretends to succeed.
func (v *v3) MemberUpdate(_ context.Context, r *pb.MemberUpdateRequest) (*pb.MemberUpdateResponse, error) {
	v.changed("MemberUpdate %x %q", r.ID, r.PeerURLs)
	return &pb.MemberUpdateResponse{Header: v.header(), Members: v.list()}, nil
}

// MemberPromote pretends to succeed.
func (v *v3) MemberPromote(_ context.Context, r *pb.MemberPromoteRequest) (*pb.MemberPromoteResponse, error) {
	v.changed("MemberPromote %x", r.ID)
	return &pb.MemberPromoteResponse{Header: v.header(), Members: v.list()}, nil
}

// Authenticate accepts all passwords.
func (v *v3) Authenticate(_ context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	v.password("Authenticate %s", r.Name)
	return &pb.AuthenticateResponse{Header: v.header(), Token: "a liar's token"}, nil
}

// RoleGet reports that the role does not exist, like a cluster with auth off.
func (v *v3) RoleGet(context.Context, *pb.AuthRoleGetRequest) (*pb.AuthRoleGetResponse, error) {
	return nil, rpctypes.ErrGRPCRoleNotFound
}

// Range reads one key.
func (v *v3) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	res := &pb.RangeResponse{Header: v.header()}
	if k, there := v.store.get(string(r.Key)); there {
		res.Count = 1
		res.Kvs = []*mvccpb.KeyValue{{Key: r.Key, Value: []byte(k.Value), Lease: k.Lease, CreateRevision: k.revision, ModRevision: k.revision, Version: 1}}
	}
	return res, nil
}

// Put writes one key.
func (v *v3) Put(_ context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	v.changed("Put %s %s", r.Key, r.Value)
	v.store.put(string(r.Key), Key{Value: string(r.Value), Lease: r.Lease, Left: time.Minute})
	return &pb.PutResponse{Header: v.header()}, nil
}

// DeleteRange deletes one key.
func (v *v3) DeleteRange(_ context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	v.changed("DeleteRange %s", r.Key)
	v.store.delete(string(r.Key))
	return &pb.DeleteRangeResponse{Header: v.header(), Deleted: 1}, nil
}

// Txn compares only revisions. elastic-etcd uses no other comparison.
func (v *v3) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	res := &pb.TxnResponse{Header: v.header(), Succeeded: true}
	for _, c := range r.Compare {
		k, _ := v.store.get(string(c.Key))
		res.Succeeded = res.Succeeded && k.revision == c.GetModRevision()
	}

	ops := r.Success
	if !res.Succeeded {
		ops = r.Failure
	}

	for _, op := range ops {
		res.Responses = append(res.Responses, v.do(ctx, op))
	}

	return res, nil
}

func (v *v3) do(ctx context.Context, op *pb.RequestOp) *pb.ResponseOp {
	if r := op.GetRequestPut(); r != nil {
		res, _ := v.Put(ctx, r)
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponsePut{ResponsePut: res}}
	}
	if r := op.GetRequestDeleteRange(); r != nil {
		res, _ := v.DeleteRange(ctx, r)
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseDeleteRange{ResponseDeleteRange: res}}
	}
	res, _ := v.Range(ctx, op.GetRequestRange())
	return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: res}}
}

// LeaseGrant pretends to succeed. elastic-etcd calls it to take the membership lock.
func (v *v3) LeaseGrant(_ context.Context, r *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	v.changed("LeaseGrant %d", r.TTL)
	return &pb.LeaseGrantResponse{Header: v.header(), ID: 0x1ea5e, TTL: r.TTL}, nil
}

// LeaseRevoke pretends to succeed.
func (v *v3) LeaseRevoke(_ context.Context, r *pb.LeaseRevokeRequest) (*pb.LeaseRevokeResponse, error) {
	v.changed("LeaseRevoke %x", r.ID)
	return &pb.LeaseRevokeResponse{Header: v.header()}, nil
}

// LeaseTimeToLive returns the remaining time that the story gives the lease.
func (v *v3) LeaseTimeToLive(_ context.Context, r *pb.LeaseTimeToLiveRequest) (*pb.LeaseTimeToLiveResponse, error) {
	left := int64(v.store.left(r.ID).Seconds())
	return &pb.LeaseTimeToLiveResponse{Header: v.header(), ID: r.ID, TTL: left, GrantedTTL: left}, nil
}

// LeaseKeepAlive renews every lease.
func (v *v3) LeaseKeepAlive(stream grpc.BidiStreamingServer[pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse]) error {
	for {
		r, err := stream.Recv()
		if err != nil {
			return nil // the stream has ended
		}
		v.changed("LeaseKeepAlive %x", r.ID)
		if err := stream.Send(&pb.LeaseKeepAliveResponse{Header: v.header(), ID: r.ID, TTL: 60}); err != nil {
			return err
		}
	}
}
