package etcdapi

import (
	"context"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// authAnswers is a server with a fixed answer to a login. It has none for AuthStatus, whose log entry
// would end a member with an older etcd 3.4.
type authAnswers struct {
	pb.AuthClient
	loginErr error
}

func (a authAnswers) Authenticate(context.Context, *pb.AuthenticateRequest, ...grpc.CallOption) (*pb.AuthenticateResponse, error) {
	return nil, a.loginErr
}

// TestUnsignedRecords: they count only if etcd says that auth is off. Otherwise an application that may
// only write keys could get a member removed.
func TestUnsignedRecords(t *testing.T) {
	for name, c := range map[string]struct {
		server authAnswers
		count  bool
	}{
		"auth is off":      {authAnswers{loginErr: rpctypes.ErrGRPCAuthNotEnabled}, true},
		"auth is on":       {authAnswers{loginErr: rpctypes.ErrGRPCAuthFailed}, false},
		"access is denied": {authAnswers{loginErr: rpctypes.ErrGRPCPermissionDenied}, false},
		"a timeout":        {authAnswers{loginErr: rpctypes.ErrGRPCTimeout}, false},
	} {
		a := &API{records: Records{IfAuthIsOff: true}}
		if got := a.silenceTrust(t.Context(), farID, v3Client{auth: c.server}).Unsigned; got != c.count {
			t.Errorf("%s: unsigned records count: %t", name, got)
		}
	}
}
