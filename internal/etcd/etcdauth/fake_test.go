package etcdauth

import (
	"context"
	"crypto/tls"
	"maps"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

// fakeEtcd has the users and roles of an etcd 3.6 without keys. It serves one request at a time.
type fakeEtcd struct {
	pb.UnimplementedAuthServer
	pb.UnimplementedKVServer

	mu        sync.Mutex
	authIsOn  bool
	settled   bool
	passwords map[string]string
	rolesOf   map[string][]string
	rights    map[string][]*authpb.Permission
	changes   []string                  // the methods that have changed something, in order
	before    func(method string) error // runs before each change, and can fail it
}

// startEtcd returns an etcd whose authentication is enabled and recorded as settled, and a connection to it.
func startEtcd(t *testing.T) (*fakeEtcd, *Cluster) {
	t.Helper()
	ca, err := secret.New().CA()
	must(t, err)
	key, err := secret.NewKey()
	must(t, err)
	cert, err := ca.Issue(secret.Member("127.0.0.1"), &key.PublicKey, time.Now(), time.Hour)
	must(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)

	e := &fakeEtcd{authIsOn: true, settled: true, passwords: map[string]string{}, rolesOf: map[string][]string{}, rights: map[string][]*authpb.Permission{}}
	pair := &tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: key}
	server := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(pair)), grpc.UnaryInterceptor(e.intercept))
	pb.RegisterAuthServer(server, e)
	pb.RegisterKVServer(server, e)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)

	url := "https://" + listener.Addr().String()
	m := joiner.Member{ID: 1, Name: "n1", ClientURLs: []string{url}, Version: joiner.Version{Major: 3, Minor: 6}, Health: joiner.Health{Reached: url}}
	c, err := Dial(joiner.Status{Quorum: true, Cluster: joiner.Cluster{ID: 0xc1, Members: []joiner.Member{m}}}, secret.CAs{ca})
	must(t, err)
	t.Cleanup(c.Close)
	return e, c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (e *fakeEtcd) intercept(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	method := path.Base(info.FullMethod)
	if slices.Contains([]string{"AuthStatus", "Authenticate", "UserGet", "UserList", "RoleGet", "Range", "Txn"}, method) {
		return handle(ctx, request)
	}

	if e.before != nil {
		if err := e.before(method); err != nil {
			return nil, err
		}
	}

	answer, err := handle(ctx, request)
	if err == nil {
		e.changes = append(e.changes, method)
	}

	return answer, err
}

// locked runs f between two requests.
func (e *fakeEtcd) locked(f func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f()
}

// wantChanges checks the changes since its last call.
func (e *fakeEtcd) wantChanges(t *testing.T, want string) {
	t.Helper()
	e.mu.Lock()
	defer e.mu.Unlock()
	if got := strings.Join(e.changes, " "); got != want {
		t.Errorf("the changes are %q, want %q", got, want)
	}
	e.changes = nil
}

func (e *fakeEtcd) Range(_ context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if string(r.Key) == settledKey && e.settled {
		return &pb.RangeResponse{Count: 1}, nil
	}
	return &pb.RangeResponse{}, nil
}

func (e *fakeEtcd) Put(_ context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	e.settled = e.settled || string(r.Key) == settledKey
	return &pb.PutResponse{}, nil
}

func (e *fakeEtcd) Txn(_ context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	empty := &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: &pb.RangeResponse{}}}
	return &pb.TxnResponse{Responses: slices.Repeat([]*pb.ResponseOp{empty}, len(r.Success))}, nil
}

func (e *fakeEtcd) AuthStatus(context.Context, *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	return &pb.AuthStatusResponse{Enabled: e.authIsOn}, nil
}

func (e *fakeEtcd) AuthEnable(context.Context, *pb.AuthEnableRequest) (*pb.AuthEnableResponse, error) {
	e.authIsOn = true
	return &pb.AuthEnableResponse{}, nil
}

func (e *fakeEtcd) Authenticate(_ context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	if r.Password == "" || e.passwords[r.Name] != r.Password {
		return nil, rpctypes.ErrGRPCAuthFailed
	}
	return &pb.AuthenticateResponse{}, nil
}

func (e *fakeEtcd) UserList(context.Context, *pb.AuthUserListRequest) (*pb.AuthUserListResponse, error) {
	return &pb.AuthUserListResponse{Users: slices.Sorted(maps.Keys(e.passwords))}, nil
}

func (e *fakeEtcd) UserGet(_ context.Context, r *pb.AuthUserGetRequest) (*pb.AuthUserGetResponse, error) {
	if _, exists := e.passwords[r.Name]; !exists {
		return nil, rpctypes.ErrGRPCUserNotFound
	}
	return &pb.AuthUserGetResponse{Roles: e.rolesOf[r.Name]}, nil
}

func (e *fakeEtcd) UserAdd(_ context.Context, r *pb.AuthUserAddRequest) (*pb.AuthUserAddResponse, error) {
	if _, exists := e.passwords[r.Name]; exists {
		return nil, rpctypes.ErrGRPCUserAlreadyExist
	}
	e.passwords[r.Name] = r.Password
	return &pb.AuthUserAddResponse{}, nil
}

func (e *fakeEtcd) UserDelete(_ context.Context, r *pb.AuthUserDeleteRequest) (*pb.AuthUserDeleteResponse, error) {
	if _, exists := e.passwords[r.Name]; !exists {
		return nil, rpctypes.ErrGRPCUserNotFound
	}
	delete(e.passwords, r.Name)
	delete(e.rolesOf, r.Name)
	return &pb.AuthUserDeleteResponse{}, nil
}

func (e *fakeEtcd) UserGrantRole(_ context.Context, r *pb.AuthUserGrantRoleRequest) (*pb.AuthUserGrantRoleResponse, error) {
	if !slices.Contains(e.rolesOf[r.User], r.Role) {
		e.rolesOf[r.User] = append(e.rolesOf[r.User], r.Role)
	}
	return &pb.AuthUserGrantRoleResponse{}, nil
}

func (e *fakeEtcd) RoleGet(_ context.Context, r *pb.AuthRoleGetRequest) (*pb.AuthRoleGetResponse, error) {
	rights, exists := e.rights[r.Role]
	if !exists {
		return nil, rpctypes.ErrGRPCRoleNotFound
	}
	return &pb.AuthRoleGetResponse{Perm: slices.Clone(rights)}, nil
}

func (e *fakeEtcd) RoleAdd(_ context.Context, r *pb.AuthRoleAddRequest) (*pb.AuthRoleAddResponse, error) {
	if _, exists := e.rights[r.Name]; exists {
		return nil, rpctypes.ErrGRPCRoleAlreadyExist
	}
	e.rights[r.Name] = nil
	return &pb.AuthRoleAddResponse{}, nil
}

func (e *fakeEtcd) RoleDelete(_ context.Context, r *pb.AuthRoleDeleteRequest) (*pb.AuthRoleDeleteResponse, error) {
	if _, exists := e.rights[r.Role]; !exists {
		return nil, rpctypes.ErrGRPCRoleNotFound
	}
	delete(e.rights, r.Role)
	return &pb.AuthRoleDeleteResponse{}, nil
}

func (e *fakeEtcd) RoleGrantPermission(_ context.Context, r *pb.AuthRoleGrantPermissionRequest) (*pb.AuthRoleGrantPermissionResponse, error) {
	e.rights[r.Name] = append(e.rights[r.Name], r.Perm)
	return &pb.AuthRoleGrantPermissionResponse{}, nil
}

func (e *fakeEtcd) RoleRevokePermission(_ context.Context, r *pb.AuthRoleRevokePermissionRequest) (*pb.AuthRoleRevokePermissionResponse, error) {
	e.rights[r.Role] = slices.DeleteFunc(e.rights[r.Role], func(p *authpb.Permission) bool { return string(p.Key) == string(r.Key) })
	return &pb.AuthRoleRevokePermissionResponse{}, nil
}
