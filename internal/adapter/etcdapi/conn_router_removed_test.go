package etcdapi

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

// listingMember is member 1 of cluster c1. It lists one member, and counts the requests for its status.
type listingMember struct {
	pb.UnimplementedClusterServer
	pb.UnimplementedMaintenanceServer
	listed   uint64
	statuses atomic.Int32
}

func (*listingMember) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: 0xc1, MemberId: 1}
}

func (m *listingMember) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Header: m.header(), Members: []*pb.Member{{ID: m.listed}}}, nil
}

func (m *listingMember) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	m.statuses.Add(1)
	return &pb.StatusResponse{Header: m.header()}, nil
}

func (m *listingMember) serve(t *testing.T) (url string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	server := grpc.NewServer()
	pb.RegisterClusterServer(server, m)
	pb.RegisterMaintenanceServer(server, m)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return "http://" + listener.Addr().String()
}

func TestRemovedMemberIsNotAskedForItsStatus(t *testing.T) {
	for listed, want := range map[uint64]int32{1: 1, 2: 0} {
		member := &listingMember{listed: listed}
		api, err := New(Config{})
		if err != nil {
			t.Fatal(err)
		}
		defer api.Close()

		_, err = api.ConnectOwn(t.Context(), Where{Data: 0xc1, Self: 1, OwnClients: []string{member.serve(t)}})

		if got := member.statuses.Load(); got != want {
			t.Errorf("member 1 lists member %d: requests for its status = %d, want %d (%v)", listed, got, want, err)
		}
	}
}
