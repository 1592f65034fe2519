package etcdapi

import (
	"context"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// authAnswers is a server with a fixed answer to a login. It does not implement AuthStatus, because the
// raft entry of that request would crash a member with an older etcd 3.4.
type authAnswers struct {
	pb.AuthClient
	loginErr error
}

func (a authAnswers) Authenticate(context.Context, *pb.AuthenticateRequest, ...grpc.CallOption) (*pb.AuthenticateResponse, error) {
	return nil, a.loginErr
}

// TestUnsignedRecords: unsigned down-since records are trusted only if etcd reports that authentication is
// disabled. Otherwise an application that is only allowed to write keys could cause a member to be removed.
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
		d := &downSinceStore{records: Records{IfAuthIsOff: true}}
		if got := d.recordTrust(t.Context(), farID, v3Client{auth: c.server}).Unsigned; got != c.count {
			t.Errorf("%s: unsigned records are trusted: %t", name, got)
		}
	}
}
