package etcdconn

import (
	"context"
	"crypto/tls"
	"errors"
	"net"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Config returns the settings of an etcd client for one URL. The client uses no proxy, logs nothing, and rejects
// responses of more than maxAnswer bytes.
func Config(url string, tls *tls.Config, dial func(context.Context, string) (net.Conn, error), maxAnswer int) clientv3.Config {
	return clientv3.Config{
		Endpoints:          []string{url},
		TLS:                tls,
		Logger:             zap.NewNop(),
		MaxCallRecvMsgSize: maxAnswer, // for the methods of the client
		DialOptions: []grpc.DialOption{
			grpc.WithNoProxy(),
			grpc.WithContextDialer(dial),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxAnswer)), // for calls on its connection
		},
	}
}

// AuthIsOn asks a member whether authentication is enabled in its cluster. If there is an error, the result is
// true.
//
// etcd 3.4 reveals this only in its response to a login, and older 3.4 releases panic on the log entry that
// AuthStatus writes. So if any member may run 3.4, AuthIsOn tries to log in as a user that does not exist. If
// authentication is enabled, etcd logs a warning about that attempt.
func AuthIsOn(ctx context.Context, auth pb.AuthClient, mayRun34 bool) (bool, error) {
	if !mayRun34 {
		answer, err := auth.AuthStatus(ctx, &pb.AuthStatusRequest{})
		if status.Code(err) != codes.Unimplemented {
			return err != nil || answer.Enabled, err
		}
	}
	_, err := auth.Authenticate(ctx, &pb.AuthenticateRequest{}) // etcd has no user without a name
	switch err = rpctypes.Error(err); {
	case errors.Is(err, rpctypes.ErrAuthNotEnabled):
		return false, nil
	case errors.Is(err, rpctypes.ErrAuthFailed):
		return true, nil
	}
	return true, err
}
