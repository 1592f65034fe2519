package etcdconn

import (
	"context"
	"net"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// member is a fake etcd member with preset responses.
type member struct {
	pb.UnimplementedAuthServer
	enabled             bool
	statusErr, loginErr error
}

func (m *member) AuthStatus(context.Context, *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	return &pb.AuthStatusResponse{Enabled: m.enabled}, m.statusErr
}

func (m *member) Authenticate(context.Context, *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	return nil, m.loginErr
}

func (m *member) UserList(context.Context, *pb.AuthUserListRequest) (*pb.AuthUserListResponse, error) {
	return &pb.AuthUserListResponse{Users: []string{strings.Repeat("x", 2*limit)}}, nil
}

const limit = 1000

func connect(t *testing.T, m *member) *clientv3.Client {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	server := grpc.NewServer()
	pb.RegisterAuthServer(server, m)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}

	client, err := clientv3.New(Config("http://"+l.Addr().String(), nil, dial, limit))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })

	return client
}

func TestAuthIsOn(t *testing.T) {
	unimplemented, broken := status.Error(codes.Unimplemented, "3.4"), status.Error(codes.Internal, "broken")
	for name, c := range map[string]struct {
		member               *member
		mayRun34, on, failed bool
	}{
		"off":          {member: &member{loginErr: broken}},
		"on":           {member: &member{enabled: true, loginErr: broken}, on: true},
		"unknown":      {member: &member{statusErr: broken}, on: true, failed: true},
		"3.4, off":     {member: &member{statusErr: unimplemented, loginErr: rpctypes.ErrGRPCAuthNotEnabled}},
		"3.4, on":      {member: &member{statusErr: unimplemented, loginErr: rpctypes.ErrGRPCAuthFailed}, on: true},
		"3.4, unknown": {member: &member{statusErr: unimplemented, loginErr: broken}, on: true, failed: true},
		"beside 3.4, it is not asked for its status": {member: &member{statusErr: broken, loginErr: rpctypes.ErrGRPCAuthNotEnabled}, mayRun34: true},
	} {
		on, err := AuthIsOn(t.Context(), pb.NewAuthClient(connect(t, c.member).ActiveConnection()), c.mayRun34)
		if on != c.on || (err != nil) != c.failed {
			t.Errorf("%s: got %t, %v", name, on, err)
		}
	}
}

func TestLongAnswer(t *testing.T) {
	client := connect(t, &member{})
	_, byMethod := client.UserList(t.Context())
	_, byConnection := pb.NewAuthClient(client.ActiveConnection()).UserList(t.Context(), &pb.AuthUserListRequest{})
	if status.Code(byMethod) != codes.ResourceExhausted || status.Code(byConnection) != codes.ResourceExhausted {
		t.Errorf("got %v, and %v", byMethod, byConnection)
	}
}
