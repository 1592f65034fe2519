package etcdapi

import (
	"context"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// authAnswers is a server with fixed answers to the two requests that show whether auth is on.
type authAnswers struct {
	pb.AuthClient
	enabled             bool
	statusErr, loginErr error
}

func (a authAnswers) AuthStatus(context.Context, *pb.AuthStatusRequest, ...grpc.CallOption) (*pb.AuthStatusResponse, error) {
	if a.statusErr != nil {
		return nil, a.statusErr
	}
	return &pb.AuthStatusResponse{Enabled: a.enabled}, nil
}

func (a authAnswers) Authenticate(context.Context, *pb.AuthenticateRequest, ...grpc.CallOption) (*pb.AuthenticateResponse, error) {
	return nil, a.loginErr
}

// TestUnsignedRecords: they count only if etcd says that auth is off. Otherwise an application that may
// only write keys could get a member removed.
func TestUnsignedRecords(t *testing.T) {
	before35 := status.Error(codes.Unimplemented, "unknown method AuthStatus")
	for name, c := range map[string]struct {
		server authAnswers
		count  bool
	}{
		"auth is off":      {authAnswers{}, true},
		"auth is on":       {authAnswers{enabled: true}, false},
		"access is denied": {authAnswers{statusErr: rpctypes.ErrGRPCPermissionDenied}, false},
		"a timeout":        {authAnswers{statusErr: rpctypes.ErrGRPCTimeout}, false},
		"3.4, auth is off": {authAnswers{statusErr: before35, loginErr: rpctypes.ErrGRPCAuthNotEnabled}, true},
		"3.4, auth is on":  {authAnswers{statusErr: before35, loginErr: rpctypes.ErrGRPCAuthFailed}, false},
		"3.4, a timeout":   {authAnswers{statusErr: before35, loginErr: rpctypes.ErrGRPCTimeout}, false},
	} {
		a := &API{records: Records{IfAuthIsOff: true}}
		if got := a.silenceTrust(t.Context(), farID, v3Client{auth: c.server}).Unsigned; got != c.count {
			t.Errorf("%s: unsigned records count: %t", name, got)
		}
	}
}
